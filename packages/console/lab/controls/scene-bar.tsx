/** Offers the scenes, and leads through the one that is played. */
import { useEffect, useState } from 'preact/hooks';
import type { LabSource } from '../lab-source';
import type { SceneStatus, SceneTitle } from '../play/calls';
import { RuleSwitch } from './rule-switch';
import { useAct } from './use-act';

interface SceneBarProps {
  readonly lab: LabSource;
  /** Null: none is played. */
  readonly scene: SceneStatus | null;
}

export function SceneBar({ lab, scene }: SceneBarProps) {
  const [titles, setTitles] = useState<readonly SceneTitle[]>([]);
  const act = useAct(lab);
  useEffect(() => act(async () => setTitles(await lab.call('scenes'))), [lab]);
  // On a phone the titles scroll sideways.
  useEffect(() => {
    document.querySelector('.lab-scenes [aria-current]')?.scrollIntoView({ block: 'nearest', inline: 'center' });
  }, [scene?.id, titles]);
  return (
    <>
      <nav class="lab-scenes" aria-label="Scenes">
        <span class="quiet">Scenes</span>
        {titles.map(({ id, title }) => (
          <a key={id} href={`#lab?scene=${id}`} aria-current={id === scene?.id ? 'true' : undefined}>
            {title}
          </a>
        ))}
      </nav>
      {scene !== null && <Scene lab={lab} scene={scene} />}
    </>
  );
}

function Scene({ lab, scene }: { readonly lab: LabSource; readonly scene: SceneStatus }) {
  const act = useAct(lab);
  const { id, title, at, count, caption, isMet, isStuck, rule } = scene;
  const isLast = at === count - 1;
  const isRemoved = rule?.isRemoved === true;
  const linkTo = (step: number, isWithout: boolean): string =>
    `#lab?scene=${id}&step=${step}${isWithout ? `&without=${rule?.id}` : ''}`;
  const back = linkTo(Math.max(at, 1), isRemoved);
  // Next does not change the address, so the link may name it already.
  const reopen = (): void => {
    if (location.hash === back) dispatchEvent(new Event('hashchange'));
  };
  return (
    <section class={`lab-scene${isRemoved ? ' lab-scene-without' : ''}`} aria-label={title}>
      <p class="lab-caption" aria-live="polite">
        {caption}
      </p>
      <div class="lab-scene-ends">
        <span class="quiet">
          Step {at + 1} of {count}
          {isMet ? '' : isStuck ? ': this state was not reached' : ' …'}
        </span>
        <span class="lab-line">
          <a href={back} onClick={reopen}>
            {at === 0 ? 'Again' : 'Back'}
          </a>
          <button
            type="button"
            class="button-strong"
            disabled={!isMet || isLast}
            onClick={() => act(() => lab.call('play'))}
          >
            Next
          </button>
        </span>
      </div>
      {rule !== null && <RuleSwitch rule={rule} other={linkTo(at + 1, !isRemoved)} />}
    </section>
  );
}
