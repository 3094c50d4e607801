/** Offers the scenes, and leads through the one that is played. */
import { useEffect, useState } from 'preact/hooks';
import type { LabSource } from '../lab-source';
import type { SceneStatus, SceneTitle } from '../play/calls';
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
  const { id, title, at, count, caption, isMet, isStuck } = scene;
  const isLast = at === count - 1;
  return (
    <section class="lab-scene" aria-label={title}>
      <p class="lab-caption" aria-live="polite">
        {caption}
      </p>
      <div class="lab-scene-ends">
        <span class="quiet">
          Step {at + 1} of {count}
          {isMet ? '' : isStuck ? ': this state was not reached' : ' …'}
        </span>
        <span class="lab-line">
          <a href={`#lab?scene=${id}&step=${Math.max(at, 1)}`}>{at === 0 ? 'Again' : 'Back'}</a>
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
    </section>
  );
}
