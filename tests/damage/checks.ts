/** Compares what the stores answer, and what their disks hold, with the oracle. */
import assert from 'node:assert/strict';
import { type Damage, NO_DAMAGE } from '#protocol/log/repair';
import type { LogRecord } from '#protocol/record';
import { isDamage, isLost, isRepairing } from '#storage/storage-fault';
import { NO_LIMITS } from '#tests/contract/log-records';
import { damagedRuns, hasStrayCopy, segmentsOf } from './oracle';
import type { StoreNode, World } from './store-node';

/** No read is false or silently short, and only a damaged record fails one. */
export function checkReads(node: StoreNode, { log, first, random, erasures }: World): Promise<void> {
  return node.attempt(async ({ store }) => {
    const { name, acked, disk } = node;
    const held = log.slice(0, acked);
    // A hole can include intact records until the next repair round: if a patch ran out of space, if the copy
    // of a segment has read a sector that failed before, or if the repair of another hole has cured such a
    // sector.
    if (node.takeCure() || node.wasFull || hasOriginal(disk)) await store.reread();
    assert.ok((log[store.baseIndex - 1]?.seq ?? 0) < first, `dropped: ${name} begins after ${store.baseIndex}`);
    for (const path of segmentsOf(disk))
      assert.ok(!disk.contentOf(path).includes('"message":"!'), `false copy: ${name}`);
    const intact = new Set(node.copies.filter(({ isIntact }) => isIntact).map(({ record }) => record.index));
    const expectRead = async (indexes: readonly number[], reading: Promise<readonly LogRecord[]>, needed = indexes) => {
      const read = await orRefused(() => reading);
      if (read === REFUSED) {
        assert.ok(
          !needed.every((index) => intact.has(index)) || isAmbiguous(node),
          `refused: ${name} cannot read ${needed.join()}: ${JSON.stringify(store.damage.holes)}`,
        );
        return 1;
      }
      assert.ok(read.length > 0, `short: ${name} reads nothing at ${indexes[0]}`);
      for (const [at, { bytes }] of read.entries()) {
        const written = log[(indexes[at] as number) - 1] as LogRecord;
        const forms = [erasures.after(store.erasure.appliedIndex, written), erasures.after(Infinity, written)];
        assert.ok(
          forms.some((form) => Buffer.compare(bytes, form.bytes) === 0),
          `false: ${name} at ${indexes[at]}`,
        );
      }
      return read.length;
    };
    const stored = held.slice(store.baseIndex).map(({ index }) => index);
    for (const index of stored.filter(() => random() < 0.1).reverse())
      await expectRead([index], store.readAt([index], 1e9));
    for (let rest = stored; rest.length > 0;)
      rest = rest.slice(await expectRead(rest, store.read(rest[0] as number, NO_LIMITS), rest.slice(0, 1)));
    const expectFound = async (what: string, look: () => unknown, expected: unknown) => {
      const found = await orRefused(look);
      if (found === REFUSED) assert.ok(store.losses.length > 0, `refused: ${name} names no loss for ${what}`);
      else assert.equal(found, expected, `false: ${name} has ${String(found)} for ${what}`);
    };
    for (const { id, seq } of held) if (id !== null) await expectFound(id, () => store.seqOfId(id), seq);
    await expectFound('a new id', () => store.seqOfId('new'), null);
    for (const stream of new Set(held.flatMap((record) => record.stream ?? []))) {
      const own = held.filter((record) => record.stream === stream);
      const range = { from: store.baseIndex + 1, to: acked, limit: acked, order: 'asc' } as const;
      const indexes = own.map(({ index }) => index).filter((index) => index >= range.from);
      await expectFound(stream, () => store.streamAt(stream, acked)?.version, own.length);
      await expectFound(
        stream,
        () =>
          store
            .streamPostings(stream, range)
            .map(({ index }) => index)
            .join(),
        indexes.join(),
      );
      if (indexes.length > 0) await expectRead(indexes, store.readAt(indexes, 1e9));
    }
  });
}

/** A complete scrub leaves no damage for a lookup to find, and has saved the index entries of the holes. */
export function checkScrub(node: StoreNode, { log }: World): Promise<void> {
  return node.attempt(async ({ store }) => {
    const { name, disk } = node;
    if (!(await store.verify(async () => undefined))) return;
    if (disk.isCrashed || disk.space < Infinity || store.failure !== null) return;
    const held = log.slice(0, node.acked);
    for (const { id } of held)
      await orRefused(() => store.seqOfId(id ?? 'new')).catch((error: unknown) => {
        assert.ok(!isDamage(error), `overlooked: ${name}: ${String(error)}`);
        throw error;
      });
    const { holes } = store.damage;
    if (store.losses.some((loss) => loss.includes('lost ids')) || !holes.every(({ isIndexed }) => isIndexed)) return;
    const saved = Math.max(
      0,
      ...disk.paths().map((path) => Number(/^\/log\/ids\/\d+-(\d+)\.ids$/.exec(path)?.[1] ?? 0)),
    );
    assert.ok(saved >= (holes.at(-1)?.last ?? 0), `unsaved: ${name} has runs up to ${saved}: ${JSON.stringify(holes)}`);
  });
}

/** Damage stays only around a record that is intact nowhere. Once all is trimmed, one intact node heals the others. */
export function checkHealed(nodes: readonly StoreNode[], { log, first, erasures }: World): void {
  const start = first === 1 ? 1 : (log.find(({ seq }) => seq === first)?.index ?? Infinity);
  const copies = nodes.map((node) => node.copies.filter(({ record }) => record.index >= start));
  const intact = new Set(
    copies
      .filter((_, at) => !isAmbiguous(nodes[at] as StoreNode))
      .flat()
      .flatMap(({ record, isIntact }) => (isIntact ? record.index : [])),
  );
  const hasIntactNode = nodes.some(({ process }) => process?.store.losses.length === 0);
  for (const [at, { name, process, excuses }] of nodes.entries()) {
    const losses = process?.store.losses ?? [];
    const own = copies[at]?.filter(({ record, hasFrame }) => record.index > start || !hasFrame) ?? [];
    for (const run of damagedRuns(own)) {
      const isExcused =
        excuses.lostFrom < Infinity ||
        isStuckBeforeErasure(process?.store.damage ?? NO_DAMAGE, run, { start, erasure: erasures.newest }) ||
        (isAmbiguous(nodes[at] as StoreNode) && !own.every(({ record }) => intact.has(record.index)));
      assert.ok(
        isExcused || !run.every((index) => intact.has(index)),
        `not healed: ${name} lacks ${run.join()} from ${start} on: ${stateOf(nodes)}`,
      );
      assert.ok(losses.length > 0, `unreported: ${name} lacks ${run.join()}`);
    }
    if (start === Infinity && hasIntactNode)
      for (const loss of losses.filter((each) => !awaitsOperator(each, losses)))
        assert.match(loss, /^this node lost (entries|the records)/, `not healed: ${name}: ${loss}`);
  }
}

/**
 * Two holes before an erase record cannot heal. One reaches across the trim point: the other nodes may have
 * dropped its beginning, and their private checksums cannot verify the rest. The other has a copy with
 * blanks, which the erasure writes only once every hole has a copy and the id index is whole.
 */
function isStuckBeforeErasure(
  { holes, lacksIndex }: Damage,
  [index = 0]: readonly number[],
  { start, erasure }: { readonly start: number; readonly erasure: number },
): boolean {
  const hole = holes.find(({ last }) => last >= index);
  if (hole === undefined || index > erasure) return false;
  return hole.isCopied === true
    ? lacksIndex || holes.some(({ isCopied }) => isCopied !== true)
    : index === start && start > 1;
}

/** An unreadable folder blocks a purge only while it may have entries that the node has lost. */
function awaitsOperator(loss: string, losses: readonly string[]): boolean {
  const [, folder] = /^damage blocks a purge.*: (\S+) has an unreadable file/.exec(loss) ?? [];
  return folder !== undefined && losses.some((each) => each.includes(`The intact ones are in ${folder},`));
}

/** A segment was replaced by a copy, and its original is in a set-aside folder. */
function hasOriginal(disk: StoreNode['disk']): boolean {
  const segments = segmentsOf(disk);
  return disk
    .paths()
    .some((path) => !segments.includes(path) && segments.includes(path.replace(/damaged-[^/]+\//, '')));
}

/** Until a copy settles it, the store cannot know where its holes end. */
function isAmbiguous({ disk, copies, excuses }: StoreNode): boolean {
  return excuses.lostFrom < Infinity || hasStrayCopy(disk, copies);
}

export const REFUSED = Symbol('refused');

export async function orRefused<T>(look: () => T | Promise<T>): Promise<T | typeof REFUSED> {
  try {
    return await look();
  } catch (error) {
    if (isRepairing(error) || isLost(error)) return REFUSED;
    throw error;
  }
}

function stateOf(nodes: readonly StoreNode[]): string {
  return JSON.stringify(nodes.map(({ name, process }) => [name, process?.store.damage, process?.store.erasure]));
}
