/** Offers the two ways on from a log that has lost too many disks: a force, and a rewind. */
import type { LabSource } from '../lab-source';
import type { ForceStatus } from '../play/calls';
import { useAct } from './use-act';

export function ForceOffer({ lab, force }: { readonly lab: LabSource; readonly force: ForceStatus }) {
  const act = useAct(lab);
  const begin = async (): Promise<void> => {
    // The button disappears once the log is forced, and would lose the keyboard focus.
    document.querySelector<HTMLElement>('.lab-play')?.focus({ preventScroll: true });
    await lab.perform({ do: 'heal' });
    await lab.perform({ do: 'force' });
    await lab.call('play');
  };
  return (
    <p class="lab-problem lab-line" role="status">
      <span class="lab-rules">
        {force.isAsking
          ? 'The master looks for the best log that is left.'
          : (force.refusal ??
            'Too many disks are lost for a majority. Rewind with the slider, or force the log: it continues from the best copy that is left, and acknowledged entries may be lost.')}
      </span>
      <button type="button" class="button-small" disabled={force.isAsking} onClick={() => act(begin)}>
        Heal all and force the log
      </button>
    </p>
  );
}
