/** Damages a node's disk, and notes what that excuses. */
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
  }
  const usedTo = node.copies.findLast((copy) => copy.path === path)?.end ?? 0;
  const isInTail = path === segments.at(-1) || firstIndexOf(path) >= node.acked || node.process === null;
  if (segments.includes(path) && isInTail && Math.min(at + size, disk.sizeOf(path)) > usedTo)
    excuses.from = Math.min(excuses.from, (node.copies.findLast((copy) => copy.path <= path)?.record.index ?? 0) + 1);
  excuseFile(node, path);
  disk.corrupt(path, at, kind === 'unreadable sector' ? null : bytes);
}

export async function loseFile(node: StoreNode, path: string): Promise<void> {
  const { disk, excuses } = node;
  if (path.endsWith('.log')) excuses.lostFrom = Math.min(excuses.lostFrom, firstIndexOf(path));
  excuseFile(node, path);
  disk.crashAt = 0;
  await disk.remove(path);
}

function excuseFile({ excuses }: StoreNode, path: string): void {
  if (/(store|promise|base|split|patch)\.json$/.test(path)) excuses.from = 1;
  if (path.endsWith('controls.json')) excuses.explainedTo = -1;
  if (path.endsWith('synced')) excuses.isMarkerExact = false;
}
