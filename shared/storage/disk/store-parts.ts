/** Names the components of an open store that its reads, drops, repairs and snapshots work with. */
import type { LogOutline } from '#protocol/log/outline';
import type { CheckpointKeeper } from './checkpoint';
import type { StoreFiles, StorePlace } from './files';
import type { StoreIndexes } from './indexes';
import type { RepairReport } from './repair/patch';
import type { OpenSegments } from './segments/open-segments';
import type { SegmentedLog } from './segments/segmented-log';
import type { SetAsideKeeper } from './set-aside/keeper';

export interface StoreParts {
  readonly place: StorePlace;
  readonly files: StoreFiles;
  /** Of what was appended. */
  readonly outline: LogOutline;
  readonly log: SegmentedLog;
  readonly openSegments: OpenSegments;
  readonly indexes: StoreIndexes;
  readonly checkpoints: CheckpointKeeper;
  readonly setAside: SetAsideKeeper;
  readonly report: RepairReport;
}
