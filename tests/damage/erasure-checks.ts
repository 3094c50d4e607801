/** Compares what a store says about its erasures with its files and its answers. */
import assert from 'node:assert/strict';
import { entryOf } from '#protocol/record';
import { orRefused, REFUSED } from './checks';
import { segmentsOf } from './oracle';
import type { StoreNode, World } from './store-node';

/** No file has the text of an entry whose erasure is finished, or a value that was computed from it. */
export function checkFinished({ name, disk, process, strays }: StoreNode, { erasures, met }: World): void {
  const finishedIndex = process?.store.erasure.finishedIndex ?? 0;
  if (finishedIndex === 0) return;
  met.add('an erasure is finished');
  for (const { what, path, bytes } of erasures.tracesOn(disk, finishedIndex)) {
    // The store cannot know of a copy that the disk has written to the wrong place.
    const isStray = strays.some((stray) => stray.includes(bytes));
    assert.ok(isStray, `not erased: ${name} has finished ${finishedIndex}, and ${path} has ${what}`);
  }
}

/**
 * A crash leaves no intact header that contradicts the frame before it, which an open would report as damage.
 */
export function checkHeaders({ name, disk, copies }: StoreNode): void {
  const segments = segmentsOf(disk);
  for (const { record, path, end, hasHeader, nextHeader } of copies) {
    if (!hasHeader || nextHeader !== 'intact') continue;
    const next = segments[segments.indexOf(path) + 1] as string;
    const running = disk.contentOf(path).readUInt32LE(end - record.bytes.length - 8);
    assert.ok(disk.contentOf(next).readUInt32LE(32) === running, `broken chain: ${name} at ${next}`);
  }
}

/** A retry of a retained entry that no erasure selects is still recognised by its text. */
export function checkHashes(node: StoreNode, { log, erasures }: World): Promise<void> {
  return node.attempt(async ({ store }) => {
    for (const { index, id, bytes } of log.slice(store.baseIndex, node.acked)) {
      if (id === null || erasures.selected.has(index)) continue;
      const had = await orRefused(() => store.hadText(id, entryOf(bytes)));
      assert.ok(had === true || had === REFUSED, `false: ${node.name} has lost the hash of ${id}`);
    }
  });
}

/** Once the faults have ended, only damage that no repair can undo keeps an erasure from finishing. */
export function checkFinishes({ name, process }: StoreNode, { erasures, met }: World): void {
  if (process === null) return;
  const { erasure, losses, damage } = process.store;
  if (erasure.finishedIndex === erasures.newest) return;
  const state = `${name} has ${JSON.stringify(erasure)} of ${erasures.newest}`;
  assert.ok(erasure.isPending && erasure.obstacle !== undefined, `unfinished: ${state}, and names no obstacle`);
  const hasAllCopies = damage.holes.length > 0 && !damage.lacksIndex && damage.holes.every(({ isCopied }) => isCopied);
  const isBlocked = losses.length > 0 && !hasAllCopies;
  assert.ok(isBlocked, `unfinished: ${state}, with the losses ${JSON.stringify(losses)}`);
  met.add('an erasure waits for lasting damage');
}
