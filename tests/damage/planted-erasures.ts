/**
 * Bugs in the store's erasure that the damage histories have to detect. Each has a seed that shows it, as an
 * offset from `FIRST_ERASING_SEED`. After a change to the draws, the test searches on from there.
 */
import { ErasureSelection } from '#protocol/erasure';
import { Chains } from '#storage/disk/erasure/chains';
import { KeyIndex } from '#storage/disk/indexes/key-index';
import { Erasing } from '#storage/disk/operations/erasing';
import { Filling } from '#storage/disk/repair/filling';
import { SegmentedLog } from '#storage/disk/segments/segmented-log';
import { SetAsideKeeper } from '#storage/disk/set-aside/keeper';
import { CrashingFileSystem } from '#tests/unit/shared/storage/disk/crashing-file-system';
import { around } from './planted';

type Undo = () => void;

const skip = async (): Promise<void> => undefined;

/** Makes a method do nothing but resolve with `result`. */
function without(prototype: object, name: string, result?: unknown): Undo {
  return around(prototype, name, async () => result);
}

/** Replaces some of the parts that a store hands to its erasure. */
function withParts(change: (parts) => object): Undo {
  const changed = new WeakSet();
  return around(Erasing.prototype, 'erase', ({ parts }, erase) => {
    if (!changed.has(parts)) changed.add(Object.assign(parts, change({ ...parts })));
    return erase();
  });
}

function keepingFinished(): Undo {
  const indexIn = (disk: CrashingFileSystem, path: string): number =>
    Number(/"index":(\d+)/.exec(disk.contentOf(path).toString())?.[1]);
  return around(CrashingFileSystem.prototype, 'rename', (disk, rename, from, to) =>
    to === '/log/erased.json' && indexIn(disk, from) < indexIn(disk, to) ? disk.remove(from) : rename(from, to),
  );
}

export const PLANTED_ERASURES: readonly (readonly [bug: string, finding: RegExp, seed: number, plant: () => Undo])[] = [
  [
    'the neighbour of a selected entry is blanked',
    /(destroyed|false): /,
    0,
    () =>
      around(
        ErasureSelection.prototype,
        'names',
        (_, names, { seq, stream }) => names({ seq, stream }) || names({ seq: seq - 1, stream }),
      ),
  ],
  [
    'the hashes stay in the id index',
    /not erased: .* the hash/,
    0,
    () => without(KeyIndex.prototype, 'replaceRuns', true),
  ],
  ['the base keeps its checksum', /not erased: .* the checksum/, 0, () => without(Chains.prototype, 'restartBase')],
  [
    'the checkpoint is kept',
    /not erased: .*checkpoint\.json/,
    0,
    () =>
      withParts(({ checkpoints }) => ({
        checkpoints: { watch: (work) => checkpoints.watch(work), without: (work) => work() },
        replaceCheckpoint: skip,
      })),
  ],
  ['the marker is not synced', /not erased: .*synced/, 2, () => without(SegmentedLog.prototype, 'syncMarker')],
  [
    'the next header is not detached',
    /broken chain: /,
    4,
    () =>
      withParts(({ writeHeader }) => ({ writeHeader: (segment, detaches) => detaches || writeHeader(segment, false) })),
  ],
  [
    'the next header keeps its checksum',
    /not erased: .*\.log has the checksum/,
    0,
    () => withParts(() => ({ writeHeader: skip })),
  ],
  ['the caches keep the originals', /false: /, 18, () => withParts(() => ({ onRewritten: () => undefined }))],
  ['a set-aside folder is kept', /not erased: .*damaged-/, 1, () => without(SetAsideKeeper.prototype, 'clear', [])],
  ['a set-aside does not lower the finished erasure', /not erased: /, 5, keepingFinished],
  ['the blanks of a faster node fill no hole', /not healed: /, 6, () => without(Filling.prototype, 'offerSubstitute')],
  [
    'the originals of a slower node fill no hole',
    /not healed: /,
    123,
    () => without(Filling.prototype, 'fillBlanked', false),
  ],
];
