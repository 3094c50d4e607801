/** Bugs that the damage histories have to detect. Each is planted from outside, and returns its undo. */
import { crc32 } from 'node:zlib';
import { Repair, type RepairEffect, type RepairFacts } from '#protocol/log/repair';
import type { LogRecord } from '#protocol/record';
import { replace } from '#simulator/planting';
import { StoreIndexes } from '#storage/disk/indexes/indexes';
import { SortedRun } from '#storage/disk/indexes/runs/sorted-run';
import { Filling } from '#storage/disk/repair/filling';
import { Holes } from '#storage/disk/repair/holes';
import { Safeguards } from '#storage/disk/repair/safeguards';
import { CrashingFileSystem } from '#tests/unit/shared/storage/disk/crashing-file-system';

/** `change` gets the object, its original method and the arguments. */
export function around(prototype, name: string, change) {
  const original = prototype[name];
  return replace(prototype, name, {
    value(...args) {
      return change(this, original.bind(this), ...args);
    },
  });
}

function withoutSync(isSkipped: (path: string, disk: CrashingFileSystem) => boolean) {
  return around(CrashingFileSystem.prototype, 'open', async (disk, open, path, mode) => {
    const file = await open(path, mode);
    return { ...file, sync: async () => (isSkipped(path, disk) ? undefined : file.sync()) };
  });
}

function withEffects(change: (effects: RepairEffect[], facts: RepairFacts) => RepairEffect[]) {
  const { tick } = Repair.prototype;
  return replace(Repair.prototype, 'tick', {
    value(now: number, facts: RepairFacts) {
      return change(tick.call(this, now, facts), facts);
    },
  });
}

function trustingCopies() {
  const { take } = Filling.prototype;
  return replace(Filling.prototype, 'take', {
    value(records: readonly LogRecord[]) {
      const hole = Reflect.get(this, 'parts').holes.at(records[0]?.index);
      if (hole !== undefined && hole.after.index - hole.before.index === records.length)
        hole.after = {
          ...hole.after,
          running: records.reduce((sum, { bytes }) => crc32(bytes, sum), hole.before.running),
        };
      return take.call(this, records);
    },
  });
}

export const PLANTED: readonly (readonly [bug: string, finding: RegExp, plant: () => () => void])[] = [
  [
    'damage in a trimmed record drops everything up to the commit index',
    /dropped: /,
    () =>
      withEffects((effects, { commit }) =>
        effects.map((each) => (each.do === 'drop' ? { ...each, index: commit } : each)),
      ),
  ],
  [
    'a node sets its log aside for an indexed hole',
    /lost: /,
    () => withEffects((effects, { holes: [hole] }) => (hole?.isIndexed ? [{ do: 'setAside', ...hole }] : effects)),
  ],
  ['a copy with the wrong checksum is written', /false( copy)?: /, trustingCopies],
  [
    'a repair asks only one node',
    /not healed: /,
    () => withEffects((effects) => effects.filter((each) => each.do !== 'ask' || each.node === 'a')),
  ],
  [
    'patch.json is removed before the segment is synced',
    /(destroyed|lost|lost its id): /,
    () => withoutSync((path, disk) => path.endsWith('.log') && disk.paths().includes('/log/patch.json')),
  ],
  [
    "a hole at a segment's last record is forgotten",
    /(refused|unreported|not healed): |reopens again and again/,
    () =>
      around(Holes.prototype, 'add', ({ parts: { log } }, add, found) =>
        add(found.filter(({ after }) => after.index < log.segmentOf(after.index).lastIndex)),
      ),
  ],
  [
    'a segment is truncated before its set-aside part is synced',
    /destroyed: |deleted entry/,
    () => withoutSync((path) => path.endsWith('part.new')),
  ],
  [
    'a drop passes a hole that the indexes lack',
    /false: |names no loss/,
    () =>
      around(StoreIndexes.prototype, 'flushTo', async ({ ids, streams }, _, index, stableIndex) => {
        for (const each of [ids, streams]) await each.flushTo(index, stableIndex);
      }),
  ],
  [
    'the scrub rewrites an index file from itself, unchecked',
    /overlooked: /,
    () =>
      around(SortedRun.prototype, 'verify', async (run, verify, file, pace) => file === run.file || verify(file, pace)),
  ],
  [
    'the spare of base.json is never used',
    /lost: /,
    () =>
      around(CrashingFileSystem.prototype, 'readAll', async (_, readAll, path) =>
        path.endsWith('base.spare.json') ? null : readAll(path),
      ),
  ],
  [
    'a running store does not save the index entries of a hole',
    /unsaved: /,
    () =>
      around(Safeguards.prototype, 'update', ({ parts }, update, disk) => {
        parts.damagedIndex = () => 0;
        update(disk);
      }),
  ],
  [
    'an unreadable sector is written back as filler',
    /destroyed: /,
    () =>
      around(CrashingFileSystem.prototype, 'open', async (_, open, path, mode) => {
        const file = await open(path, mode);
        const read = (into, at) => file.read(into, at).catch(() => into.fill(0xee).length);
        return mode === 'direct' ? { ...file, read } : file;
      }),
  ],
];
