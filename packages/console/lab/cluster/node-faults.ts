/**
 * Gives every secondary of the lab the product's own fault injector, on the simulated clock. As with
 * real processes, the faults end with the process.
 */

import type { Faults } from '#console/model/view';
import { FaultInjector } from '#secondary/faults/injector';
import { SecondaryProcess } from '#simulator/model/secondary-process';
import type { SimProcess } from '#simulator/model/sim-process';
import type { World } from '#simulator/model/world';
import type { SeededRandom } from '#simulator/seeded-random';

const NO_FAULTS: Faults = {
  delayMs: 0,
  failRate: 0,
  dropRate: 0,
  duplicateRate: 0,
  reorderRate: 0,
  paused: false,
};

export class NodeFaults {
  constructor(
    private readonly world: World,
    private readonly random: SeededRandom,
  ) {}

  attach(process: SimProcess): void {
    if (!(process instanceof SecondaryProcess)) return;
    process.injector = new FaultInjector(
      NO_FAULTS,
      () => this.random.next(),
      (ms, run) => {
        let isCancelled = false;
        process.later(ms, () => {
          if (!isCancelled) run();
        });
        return () => {
          isCancelled = true;
        };
      },
    );
  }

  /** Returns the node's fault settings, or null if it is not running as a secondary. */
  of(node: string): Faults | null {
    return this.world.secondaryOf(node)?.injector?.settings ?? null;
  }

  /**
   * Changes a secondary's faults in the same way as services/secondary/driver.ts. Does nothing if the node is
   * not running as a secondary.
   */
  change(node: string, change: { readonly [Name in keyof Faults]?: Faults[Name] | undefined }): void {
    const process = this.world.secondaryOf(node);
    const injector = process?.injector ?? null;
    if (process === null || injector === null) return;
    injector.change(change);
    const { paused } = change;
    // A pause discards the batches that the injector holds back. The broker will deliver them again.
    if (paused === true) injector.clear();
    if (paused !== undefined) process.enter(() => process.dispatch({ type: 'pause', paused }));
  }

  /** Switches off all faults of the node's injector. */
  end(node: string): void {
    if (this.of(node) !== null) this.change(node, NO_FAULTS);
  }
}
