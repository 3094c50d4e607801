/** Lets the lab's controls call the worker without handling errors themselves. */
import { useConsole } from '#console/page/state/console-state';
import type { LabSource } from '../lab-source';

/**
 * Returns a function that starts an action at once. If the action fails, the page shows the error as a
 * notice.
 */
export function useAct(lab: LabSource): (action: (lab: LabSource) => Promise<unknown>) => void {
  const state = useConsole();
  return (action) =>
    void state.act(async () => {
      await action(lab);
    });
}
