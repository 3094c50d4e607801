/** Lists the components of an open store that its reads, appends, drops, repairs and snapshots share. */
import type { LogOutline } from '#protocol/log/outline';
import type { StoreFiles, StoreLocation } from './format/files';
import type { CheckpointKeeper } from './indexes/checkpoint';
import type { StoreIndexes } from './indexes/indexes';
import type { RepairReport } from './segments/patch';
import type { OpenSegments } from './segments/reading/open-segments';
import type { SegmentedLog } from './segments/segmented-log';
import type { SetAsideKeeper } from './set-aside/keeper';

export interface StoreParts {
  readonly location: StoreLocation;
  readonly files: StoreFiles;
  /** The outline of all appended records, including those that are not durable yet. */
  readonly outline: LogOutline;
  readonly log: SegmentedLog;
  readonly openSegments: OpenSegments;
  readonly indexes: StoreIndexes;
  readonly checkpoints: CheckpointKeeper;
  readonly setAside: SetAsideKeeper;
  /** Logs what a repair has found or done. */
  readonly report: RepairReport;
}
