/**
 * Extends the simulation's invariant checker with the lab's reactions to processes that start and end. A
 * `World` reports to only one `Watcher`, so the checks and these reactions share a class:
 *
 * - When a secondary starts, it gets a fault injector.
 * - When a process ends, its waiting clients lose their connection. A process ends by halting, by changing
 *   its role (`changing`), or by restarting with a new store id or a snapshot (`renewed`).
 * - When a process has halted, a simulated supervisor restarts it.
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
 * The memory bounds that are checked. They lie above the state machines' own limits, because one request or
 * batch may exceed those limits.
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
 * Returns a watcher that keeps the checker's reactions, but does not check steps or disks. It is used when
 * the lab removes a rule of the protocol, such as deduplication, to show the harm (rules.ts). A failed check
 * would stop the cluster before the user sees that harm.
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
    lostUnsynced: ignore,
    rewriting: ignore,
    dropped: ignore,
    savedHardState: ignore,
    installing: ignore,
  };
}
