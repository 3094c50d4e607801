/** Renders the list of scenes, and the caption and step buttons of the current scene. */

import codeTour from 'virtual:code-tour';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { LabSource } from '../lab-source';
import type { RuleStatus, SceneStatus, SceneTitle } from '../play/calls';
import { useAct } from './use-act';

interface SceneBarProps {
  readonly lab: LabSource;
  readonly titles: readonly SceneTitle[];
  /** The current scene, or null if none is being played. */
  readonly scene: SceneStatus | null;
}

export function SceneBar({ lab, titles, scene }: SceneBarProps) {
  const list = useRef<HTMLElement>(null);
  // On a phone the titles scroll sideways, so the current title is centred. `scrollIntoView` would also
  // scroll a page that embeds the lab.
  useEffect(() => {
    const current = list.current?.querySelector<HTMLElement>('[aria-current]');
    if (list.current && current)
      list.current.scrollLeft = current.offsetLeft - (list.current.clientWidth - current.offsetWidth) / 2;
  }, [scene?.id, titles]);
  const nextScene = titles[titles.findIndex(({ id }) => id === scene?.id) + 1];
  return (
    <>
      <nav class="lab-scenes" aria-label="Scenes" ref={list}>
        <span class="quiet">Scenes</span>
        {titles.map(({ id, title }) => (
          <a key={id} href={`#lab?scene=${id}`} aria-current={id === scene?.id ? 'true' : undefined}>
            {title}
          </a>
        ))}
      </nav>
      {scene !== null && <Scene lab={lab} scene={scene} nextScene={nextScene} />}
    </>
  );
}

interface SceneProps {
  readonly lab: LabSource;
  readonly scene: SceneStatus;
  /** The next scene, or undefined after the last one. */
  readonly nextScene: SceneTitle | undefined;
}

function Scene({ lab, scene, nextScene }: SceneProps) {
  const act = useAct(lab);
  const { id, title, at, count, caption, isMet, isStuck, rule } = scene;
  // A step is met once its caption has become true in the simulation, and stuck if that took too long.
  const isOver = isStuck || (isMet && at === count - 1);
  // A scene may let the user switch off one rule of the protocol, to see what goes wrong without it.
  const isRemoved = rule?.isRemoved === true;
  const next = useRef<HTMLButtonElement>(null);
  // The user who has chosen a scene, or returns to it from the code tour, continues with "Next". A page that
  // embeds the lab keeps its own focus.
  useEffect(() => {
    const focus = (): void => {
      if (navigator.userActivation.hasBeenActive && document.hasFocus()) next.current?.focus({ preventScroll: true });
    };
    const focusOnReturn = ({ oldURL }: HashChangeEvent): void => {
      if (!new URL(oldURL).hash.startsWith('#lab')) focus();
    };
    focus();
    addEventListener('hashchange', focusOnReturn);
    return () => removeEventListener('hashchange', focusOnReturn);
  }, [id]);
  const unmetNote = isStuck ? ': this state was not reached' : ' …';
  // `at` counts steps from 0, whereas the page and its links count them from 1.
  const currentStep = at + 1;
  const previousStep = Math.max(currentStep - 1, 1);
  const linkTo = (step: number, withoutRule: boolean): string =>
    `#lab?scene=${id}&step=${step}${withoutRule ? `&without=${rule?.id}` : ''}`;
  return (
    <section class={`lab-scene${isRemoved ? ' lab-scene-without' : ''}`} aria-label={title}>
      <p class="lab-caption" aria-live="polite">
        {caption}
      </p>
      <div class="lab-scene-ends">
        <span class="quiet">
          Step {currentStep} of {count}
          {isMet ? '' : unmetNote}
        </span>
        <span class="lab-line">
          <a href={linkTo(previousStep, isRemoved)}>{at === 0 ? 'Again' : 'Back'}</a>
          {/* `disabled` would make the button lose the keyboard focus, so it uses `aria-disabled`. */}
          <button
            ref={next}
            type="button"
            class="button-strong"
            title={isMet ? undefined : 'Finishes this step at once'}
            aria-disabled={isOver}
            onClick={() => act(() => lab.call('next'))}
          >
            Next
          </button>
          {isOver && nextScene !== undefined && (
            <a href={`#lab?scene=${nextScene.id}`} title={nextScene.title}>
              Continue
            </a>
          )}
        </span>
      </div>
      {rule !== null && <RuleSwitch rule={rule} other={linkTo(currentStep, !isRemoved)} />}
    </section>
  );
}

interface RuleSwitchProps {
  readonly rule: RuleStatus;
  /** The link to the current step with the switch in its other position. */
  readonly other: string;
}

/**
 * Renders the switch "Without this rule", and a link to the rule in the code tour. A scene can teach a rule
 * of the protocol (../cluster/rules.ts). The switch replays the scene's current step with or without that
 * rule.
 */
function RuleSwitch({ rule: { id, name, statement, removal, isRemoved }, other }: RuleSwitchProps) {
  // The switch moves at once, before the worker has replayed the scene.
  const [isChecked, setChecked] = useState(isRemoved);
  useEffect(() => setChecked(isRemoved), [isRemoved]);
  const flip = (): void => {
    setChecked(!isChecked);
    location.hash = other;
  };
  return (
    <p class="lab-rule">
      <span id="lab-rule" class="lab-rule-statement">
        Rule: {statement}
      </span>
      <label>
        <input
          type="checkbox"
          role="switch"
          checked={isChecked}
          aria-checked={isChecked}
          aria-describedby="lab-rule"
          onChange={flip}
        />{' '}
        Without this rule
      </label>
      <a href={`${codeTour}#${id}`} target={codeTour === '' ? undefined : '_blank'} rel="noopener">
        Code tour: {name}
      </a>
      {isRemoved && <span class="lab-rule-removal">{removal}</span>}
    </p>
  );
}
