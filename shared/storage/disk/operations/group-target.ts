/**
 * Connects the writer (segments/writer.ts), which gathers appends into groups, to the segment files. It keeps
 * the indexes, the checkpoint and the free space in step with those files.
 */

import { throwChangeFault } from '#storage/storage-fault';
import type { Segment } from '../format/segment';
import { onUnreadable } from '../io/bad-sectors';
import type { DiskSpace } from '../io/disk-space';
import type { Holes } from '../repair/holes';
import type { Pace } from '../segments/verifier';
import type { GroupTarget } from '../segments/writer';
import type { StoreParts } from '../store-parts';

const fullSpeed: Pace = async () => true;

/**
 * Runs a write to the segments. The write must not destroy unreadable bytes, because the read error may be
 * transient. If it would, the segment's file moves to a set-aside folder, and the write is repeated once on a
 * copy (segments/rewrite.ts).
 */
export function aroundUnreadable({ log, setAside }: StoreParts, work: () => Promise<void>): Promise<void> {
  const repeat = onUnreadable(async ({ file: name, message }) => {
    const segment = log.all.find((each) => each.name === name) as Segment;
    await log.rewrite(segment, { keepIn: () => setAside.addFolder(name, message) });
    await work();
  });
  return work().catch(repeat);
}

export function groupTargetOf(parts: StoreParts & { readonly space: DiskSpace }, holes: Holes): GroupTarget {
  const { log, indexes, checkpoints, space } = parts;
  return {
    get lastIndex() {
      return log.lastIndex;
    },
    /** The running CRC after the last record. */
    get running() {
      return log.running;
    },
    takeSpace(bytes, mayUseReserve) {
      // Damaged records can keep the indexes from flushing their memtables. Once the memtables are too large,
      // this call throws, and the entries are refused.
      indexes.checkBacklog();
      space.take(bytes, mayUseReserve);
    },
    async appendGroup(group, isControl, onWritten) {
      const append = () => aroundUnreadable(parts, () => log.appendGroup(group, onWritten));
      try {
        // A group with only control records, such as a trim, must be written even on a full disk. `spend`
        // frees ballast and retries if the write finds no space.
        await (isControl ? space.spend(append) : append());
      } catch (error) {
        space.recordFault(error);
        throw error;
      }
      checkpoints.note(group.bytes.length);
    },
    roll: () => space.spend(() => aroundUnreadable(parts, () => log.rollAfter(log.lastIndex))),
    async truncateAfter(index) {
      // The truncation scans the segment to find the end of the record at `index`. That scan cannot cross
      // damage, so `verify` first turns any damage into holes. If `verify` fails, `positionAfter` is called
      // for its side effect: it adds a read point after the preceding hole, where the scan can begin. Other
      // faults are ignored here, because the truncation reports them itself.
      if (index > log.base.index && index < log.lastIndex)
        await holes
          .verify(log.segmentOf(index), index, fullSpeed)
          .catch(() => holes.positionAfter(index))
          .catch(() => undefined);
      // A checkpoint that covers the truncated records goes first, then their postings, and the records last.
      // So no old posting can ever point to a new record at the same index. A crash in between leaves the
      // longer log, which the next open indexes again.
      await checkpoints.dropAbove(index);
      // The indexes were truncated in memory when the truncation was requested. This call makes that durable.
      // It may spend the ballast, because a trim that would free space has to wait behind this truncation.
      await space.spend(() => indexes.saveTruncation().catch(throwChangeFault('the indexes were not truncated')));
      // If the truncation finds damage, `watch` removes the checkpoint, so that the next open reads the whole
      // log.
      await space.spend(() => checkpoints.watch(() => log.truncateAfter(index)));
    },
  };
}
