/**
 * Checks the time in which a master has published a group of records, and has not synced it yet. Members and
 * their readers may then be ahead of the master's disk (rule S10 in README.md).
 */
import type { MasterEffect } from '#master/core/events';
import type { MasterView } from '#master/core/view';
import { presenceOf } from '#protocol/position';
import type { LogRecord } from '#protocol/record';
import { judge, judgeSeq } from '#protocol/resume-token';
import type { DiskModel } from '../model/disk';
import { isSame, positionOf } from '../model/records';
import { Violation } from './violation';

/** Checks the effects of one step of a master. */
export function checkUnsynced(disk: DiskModel, view: MasterView, effects: readonly MasterEffect[]): void {
  const durable = disk.durableRecords.length;
  for (const effect of effects) {
    const last = effect.do === 'publish' ? effect.publish.records.at(-1) : undefined;
    if (last !== undefined && last.index > durable) checkPosition(disk.node, view, last);
    if (effect.do !== 'serve') continue;
    const { header, lastIndex, withChecksum } = effect;
    const readsUnsynced =
      lastIndex > Math.max(header.prevIndex, durable) || (withChecksum && header.prevIndex > durable);
    if (readsUnsynced) throw new Violation('S10', `${disk.node} reads beyond record ${durable} to answer a fetch`);
  }
}

/** Checks that a reader who has this record from a member is not told of another history by the master. */
function checkPosition(node: string, view: MasterView, record: LogRecord): void {
  const { firstVisible: first, head, commit, logHead, outline } = view;
  const { identity: log } = outline;
  if (log === null) return;
  const here = { log, first, head, commit, logHead };
  const token = { seq: record.seq, epoch: record.epoch, reign: outline.reignAt(record.index), commit: 0, log };
  const isReset = [judge(token, here, outline), judgeSeq(record.seq, here)].some(
    (verdict) => verdict.verdict === 'reset' && verdict.reason !== 'trimmed',
  );
  if (isReset || presenceOf(token, here, outline, null) === 'lost')
    throw new Violation('S10', `${node} publishes ${positionOf(record)}, and tells its readers that it is lost`);
}

/** The records that a master has written, has lost before their sync, and has not stored since. */
export class NeverSynced {
  private lost: { readonly disk: DiskModel; readonly record: LogRecord }[] = [];

  recordLost(disk: DiskModel, records: readonly LogRecord[]): void {
    for (const record of records) this.lost.push({ disk, record });
  }

  recordStored(disk: DiskModel, record: LogRecord): void {
    if (this.has(record)) this.lost = this.lost.filter((each) => each.disk !== disk || !isSame(each.record, record));
  }

  has(record: LogRecord): boolean {
    return this.lost.some((each) => isSame(each.record, record));
  }
}
