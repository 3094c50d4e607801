/** Lets the lab's controls act; what the lab refuses is shown where the page shows refusals. */
import { useConsole } from '#console/page/state/console-state';
import type { LabSource } from '../lab-source';

/** @returns runs an action on the lab, now */
export function useAct(lab: LabSource): (action: (lab: LabSource) => Promise<unknown>) => void {
  const state = useConsole();
  return (action) =>
    void state.act(async () => {
      await action(lab);
    });
}
