/**
 * The simulation's checker of logs, and what is done in the lab when a process starts or ends by
 * itself: a supervisor starts it again, and its clients learn that their connection is lost.
 */

import type { GuaranteeLedger } from '#simulator/checks/guarantee-ledger';
import { LogChecker } from '#simulator/checks/log-checker';
import type { DiskModel } from '#simulator/model/disk';
import type { SimProcess } from '#simulator/model/sim-process';
import type { Watcher, World } from '#simulator/model/world';
import type { Appends } from './appends';
import type { NodeFaults } from './node-faults';

/** After which a supervisor starts a process again, in simulated milliseconds. */
const SUPERVISOR_MS = 1_000;
/** Above the cores' own limits: what one request and one batch may add. */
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

/** For a cluster without one of its rules, which a check would stop before the harm can be seen. */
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
