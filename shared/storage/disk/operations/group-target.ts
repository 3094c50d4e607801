/**
 * Connects the writer to the segments, and keeps the indexes, the checkpoint and the free space in step with
 * them.
 */

import type { Segment } from '../format/segment';
import { onUnreadable } from '../io/bad-sectors';
import type { DiskSpace } from '../io/disk-space';
import type { Holes } from '../repair/holes';
import type { GroupTarget } from '../segments/writer';
import type { StoreParts } from '../store-parts';

/** Repeats the writer's work on a copy of the segment whose unreadable bytes it would have destroyed. */
export function aroundUnreadable({ log, setAside }: StoreParts, work: () => Promise<void>): Promise<void> {
  const repeat = onUnreadable(async ({ file: name, message }) => {
    const segment = log.all.find((each) => each.name === name) as Segment;
    await log.rewrite(segment, { keepIn: () => setAside.addFolder(name, message) });
    await work();
  });
  return work().catch(repeat);
}

/**
 * Truncates the indexes before the records, so that a key never answers for a record that took
 * another's place, and removes before both a checkpoint of what is truncated.
 */
export function groupTargetOf(parts: StoreParts & { readonly space: DiskSpace }, holes: Holes): GroupTarget {
  const { log, indexes, checkpoints, space } = parts;
  return {
    get lastIndex() {
      return log.lastIndex;
    },
    get running() {
      return log.running;
    },
    takeSpace(bytes, mayUseReserve) {
      indexes.checkBacklog();
      space.take(bytes, mayUseReserve);
    },
    async appendGroup(group, isControl) {
      const append = () => aroundUnreadable(parts, () => log.appendGroup(group));
      try {
        await (isControl ? space.spend(append) : append());
      } catch (error) {
        space.recordFault(error);
        throw error;
      }
      checkpoints.note(group.bytes.length);
    },
    async truncateAfter(index) {
      // This makes a hole of any damage on the way. The truncation reports other faults itself.
      if (index > log.base.index && index < log.lastIndex)
        await holes
          .verify(log.segmentOf(index), index, async () => true)
          .catch(() => holes.positionBehind(index))
          .catch(() => undefined);
      await checkpoints.dropAbove(index);
      await indexes.saveTruncation();
      await checkpoints.watch(() => log.truncateAfter(index));
    },
  };
}
