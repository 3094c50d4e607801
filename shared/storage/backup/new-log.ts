/**
 * Converts the snapshot in the backup of a trimmed log into the snapshot of a new log, which continues at the
 * same seq. The new snapshot describes these records:
 *
 *     record 1     the new epoch 1, whose reign is the id of the new log
 *     record 2     the configuration, with this store as the only voter
 *     then         the format record and the newest trim, if the former snapshot has them
 *     then         the entries, with their former reigns, and with their epoch numbers raised by 1
 *
 * The records exist only in the snapshot's outline, and not in any segment. The former reigns are kept,
 * because an id that the master generated contains its entry's reign, which a lookup compares with the
 * outline (../record-kind.ts). The salt of the indexes is kept too, so the snapshot's hashes of ids stay
 * valid.
 */
import { randomBytes } from 'node:crypto';
import { REIGN_LENGTH } from '#protocol/entry';
import { LogOutline } from '#protocol/log/outline';
import type { Control, EpochControl, Voter } from '#protocol/record';
import { type Postings, withIndexes } from '../disk/indexes/runs/postings';
import type { Snapshot } from '../disk/snapshots/snapshot';

/** The fields in the first record of a new log that tell where the log came from. */
export type Origin = Pick<EpochControl, 'restoredAt' | 'formerLogs' | 'formerEpochs' | 'erasedInRestore'>;

/** Returns the first record of a new log, with a random reign. */
export function bootstrapRecordOf(self: Voter, origin: Origin): EpochControl {
  return { control: 'epoch', reign: randomBytes(REIGN_LENGTH / 2).toString('hex'), ...self, ...origin };
}

/** Converts a snapshot for the new log that begins with `bootstrapRecord`. */
export function asNewLog(
  { base, idCount, ids, streamCount, streams }: Snapshot,
  bootstrapRecord: EpochControl,
): Snapshot {
  const { reign, node, store } = bootstrapRecord;
  const former = new LogOutline();
  former.restore(base.outline);
  // A configuration has the list `nodes` only if any node may lead. The new log keeps that mode.
  const { nodes } = former.newestConfiguration().members ?? {};
  const configuration = { control: 'members', voters: [{ node, store }], members: [] } as const;
  const newest = (kind: Control['control']): Control[] =>
    base.outline.controls.flatMap(({ control }) => (control.control === kind ? [control] : [])).slice(-1);
  const controls: readonly Control[] = [
    bootstrapRecord,
    nodes === undefined ? configuration : { ...configuration, nodes: [node] },
    ...newest('format'),
    // The trim says which ids have expired.
    ...newest('trim'),
  ];
  // Maps an index of the former log to the new log, in which all control records precede the entries.
  const indexOf = (index: number) => former.seqAt(index) + controls.length;
  const outline = {
    lastIndex: indexOf(former.lastIndex),
    epochs: [
      { epoch: 1, index: 1, reign },
      ...epochsWithEntries(former).map((start) => ({
        epoch: start.epoch + 1,
        index: indexOf(start.index - 1) + 1,
        reign: start.reign,
      })),
    ],
    controls: controls.map((control, at) => ({ index: at + 1, control })),
  };
  return {
    base: { ...base, outline },
    idCount,
    ids: moved(ids, indexOf),
    streamCount,
    streams: moved(streams, indexOf),
  };
}

function epochsWithEntries(log: LogOutline) {
  const { epochs } = log.factsUpTo(log.lastIndex);
  return epochs.filter(({ epoch, index }) => log.seqAt(log.endOfEpoch(epoch).index) > log.seqAt(index - 1));
}

async function* moved(ids: Postings, indexOf: (index: number) => number): Postings {
  for await (const some of ids) yield withIndexes(some, indexOf);
}
