/**
 * Extends the simulation's invariant checker with the lab's reactions to processes that start and end.
 *
 * A world has only one watcher, so these reactions live in the checker. A new secondary gets a fault
 * injector. When a process ends by itself, its clients lose their connection. If it has halted, a simulated
 * supervisor restarts it.
 */

import type { GuaranteeLedger } from '#simulator/checks/guarantee-ledger';
import { LogChecker } from '#simulator/checks/log-checker';
import type { DiskModel } from '#simulator/model/disk';
import type { SimProcess } from '#simulator/model/sim-process';
import type { Watcher, World } from '#simulator/model/world';
import type { Appends } from './appends';
import type { NodeFaults } from './node-faults';

/** The delay before the supervisor restarts a halted process, in simulated milliseconds. */
const SUPERVISOR_MS = 1_000;
/**
 * The memory bounds that are checked. They exceed the cores' limits, as one request or batch may overshoot.
 */
const BOUNDS = { inFlightBytes: (1 << 26) + (1 << 20), bufferedRecords: 1 << 20 };

interface Watched {
  readonly world: World;
  readonly ledger: GuaranteeLedger;
  readonly appends: Appends;
  readonly faults: NodeFaults;
}

export class LabChecker extends LogChecker {
  constructor(private readonly watched: Watched) {
    const { world, ledger, appends } = watched;
    super(ledger, BOUNDS, {
      appeared: () => undefined,
      halted: (node) => {
        appends.dropLost();
        world.timeline.after(SUPERVISOR_MS, () => world.start(node));
      },
      // The process is still alive during this call, so `dropLost` has to run afterwards.
      changing: () => world.timeline.after(0, () => appends.dropLost()),
    });
  }

  override started(process: SimProcess): void {
    super.started(process);
    this.watched.faults.attach(process);
  }

  override renewed(disk: DiskModel): void {
    super.renewed(disk);
    this.watched.appends.dropLost();
  }
}

/**
 * Returns a watcher that keeps the checker's reactions, but does not check steps or disks. It is for a
 * cluster with a rule removed (rules.ts), which a check would stop before the user could see the harm.
 */
export function withoutChecks(checker: LabChecker): Watcher {
  const ignore = (): void => undefined;
  return {
    started: (process) => checker.started(process),
    halted: (node) => checker.halted(node),
    changing: (process) => checker.changing(process),
    renewed: (disk) => checker.renewed(disk),
    stepped: ignore,
    stored: ignore,
    truncated: ignore,
    dropped: ignore,
    savedHardState: ignore,
    installing: ignore,
  };
}
