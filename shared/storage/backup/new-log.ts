/**
 * Makes of the snapshot of a trimmed log that of a new log, which begins at the same seq:
 *
 *     record 1     the new epoch, whose reign gives the log its id
 *     record 2     the configuration, with this store as the only voter
 *     then         the format record and the last trim up to there, where the former log has them
 *     then         the entries, in the epochs and reigns of the former log
 *
 * None of these records is there. The former reigns stay, because an id that a master made is known by its
 * reign (../record-kind.ts), and the ids of clients keep their salt.
 */
import { randomBytes } from 'node:crypto';
import { REIGN_LENGTH } from '#protocol/entry';
import { LogOutline } from '#protocol/log/outline';
import type { Control, EpochControl, Voter } from '#protocol/record';
import { type Postings, withIndexes } from '../disk/indexes/runs/postings';
import type { Snapshot } from '../disk/snapshots/snapshot';

/** What the first record of a new log says of its past. */
export type Origin = Pick<EpochControl, 'restoredAt' | 'formerLogs'>;

/** The first record of a new log. */
export function bootstrapRecordOf(self: Voter, origin: Origin): EpochControl {
  return { control: 'epoch', reign: randomBytes(REIGN_LENGTH / 2).toString('hex'), ...self, ...origin };
}

/** The snapshot for a log that begins with this record. */
export function asNewLog(
  { base, idCount, ids, streamCount, streams }: Snapshot,
  bootstrapRecord: EpochControl,
): Snapshot {
  const { reign, node, store } = bootstrapRecord;
  const former = new LogOutline();
  former.restore(base.outline);
  const { nodes } = former.newestConfiguration().members ?? {};
  const configuration = { control: 'members', voters: [{ node, store }], members: [] } as const;
  const newest = (kind: Control['control']): Control[] =>
    base.outline.controls.flatMap(({ control }) => (control.control === kind ? [control] : [])).slice(-1);
  const controls: readonly Control[] = [
    bootstrapRecord,
    nodes === undefined ? configuration : { ...configuration, nodes: [node] },
    ...newest('format'),
    // It says which ids are forgotten.
    ...newest('trim'),
  ];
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
