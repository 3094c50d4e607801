/** Damages a node's disk, and notes what that excuses. */
import assert from 'node:assert/strict';
import type { Random } from '#tests/unit/shared/storage/disk/crashing-file-system';
import { firstIndexOf, segmentsOf } from './oracle';
import type { StoreNode } from './store-node';

export const KINDS = ['bit', 'bit', 'zeroed sector', 'misplaced sector', 'unreadable sector'] as const;

export const pick = <T>(random: Random, items: readonly T[]) => items[Math.floor(random() * items.length)] as T;

export function damage(
  node: StoreNode,
  kind: (typeof KINDS)[number],
  path: string,
  byte: number,
  random: Random,
): void {
  const { disk, excuses } = node;
  const size = kind === 'bit' ? 1 : kind === 'unreadable sector' ? 4_096 : pick(random, [512, 512, 4_096]);
  const at = byte - (byte % size);
  const bytes = Buffer.alloc(size);
  const segments = segmentsOf(disk);
  if (kind === 'bit') bytes[0] = (disk.contentOf(path)[at] as number) ^ (1 << Math.floor(random() * 8));
  if (kind === 'misplaced sector') {
    const source = disk.contentOf(random() < 0.7 ? path : pick(random, [path, ...segments]));
    source.copy(bytes, 0, Math.floor((random() * source.length) / size) * size);
    node.strays.push(bytes);
  }
  const usedTo = node.copies.findLast((copy) => copy.path === path)?.end ?? 0;
  const isInTail = path === segments.at(-1) || firstIndexOf(path) >= node.acked || node.process === null;
  if (segments.includes(path) && isInTail && Math.min(at + size, disk.sizeOf(path)) > usedTo)
    excuses.from = Math.min(excuses.from, (node.copies.findLast((copy) => copy.path <= path)?.record.index ?? 0) + 1);
  excuseFile(node, path);
  disk.corrupt(path, at, kind === 'unreadable sector' ? null : bytes);
}

/** Reads fail from this byte's sector on, for one sector or up to the end, until the transient fault ends. */
export function failReads(node: StoreNode, path: string, byte: number, random: Random): string {
  const start = byte - (byte % 4_096);
  const end = pick(random, [start + 4_096, Math.ceil(node.disk.sizeOf(path) / 4_096) * 4_096]);
  const ways = {
    'reads fail': { isWritable: true },
    'reads and partial writes fail': {},
    'most reads fail': { isWritable: true, fails: () => random() < 0.7 },
  };
  const [way, error] = pick(random, Object.entries(ways));
  node.disk.failReads(path, { start, end, ...error });
  if ('fails' in error) for (let at = start; at < end; at += 4_096) node.erraticSectors.push({ path, start: at });
  return `${way} on ${node.name} from ${start} to ${end} of ${path}`;
}

/** Notes what the present read errors excuse. */
export function excuseReadErrors(node: StoreNode): void {
  const { disk, excuses, copies } = node;
  for (const path of segmentsOf(disk))
    for (const { end, fails } of disk.readErrorsOf(path)) {
      const last = copies.findLast((copy) => copy.path <= path);
      const isInTail = Math.min(end, disk.sizeOf(path)) > (last?.path === path ? last.end : 0);
      if (isInTail) excuses.from = Math.min(excuses.from, (last?.record.index ?? 0) + 1);
      // Two reads of one scan can disagree.
      if (fails !== undefined) excuses.from = Math.min(excuses.from, firstIndexOf(path));
    }
}

export async function loseFile(node: StoreNode, path: string): Promise<void> {
  const { disk, excuses } = node;
  if (path.endsWith('.log')) excuses.lostFrom = Math.min(excuses.lostFrom, firstIndexOf(path));
  excuseFile(node, path);
  disk.crashAt = 0;
  await disk.remove(path);
}

/** The two files that an open has blamed when it refused a failing disk; null for any other error. */
export function blamedFiles(error: unknown): readonly string[] | null {
  return /(\/log\/(?:store|promise)\.json) and (\S+) both give read errors/.exec(String(error))?.slice(1) ?? null;
}

/** Checks that the refusal was justified, and follows its advice for lasting errors. */
export async function renameManifest({ disk }: StoreNode, blamed: readonly string[]): Promise<void> {
  assert.notEqual(blamed[0], blamed[1]);
  for (const path of blamed)
    if (disk.readErrorsOf(path).length === 0) await assert.rejects(disk.readAll(path), { code: 'EIO' });
  disk.crashAt = 0;
  await disk.rename('/log/store.json', '/log/store.json.unreadable');
  await disk.syncDirectory('/log');
}

function excuseFile({ excuses }: StoreNode, path: string): void {
  if (/(store|promise|split|patch)\.json$/.test(path)) excuses.from = 1;
  if (path.endsWith('controls.json')) excuses.explainedTo = -1;
  if (path.endsWith('synced')) excuses.isMarkerExact = false;
}
