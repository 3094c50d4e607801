/**
 * Fetches the records that a candidate lacks from the most up-to-date node that refused its vote.
 * Where the two logs part, the candidate truncates its own tail.
 *
 *     fetching ──records──▶ storing ──durable──▶ fetching … ──the last record is here──▶ done
 *        │──no fitting answer in time──▶ stalled (campaign again)
 *        └──the source lacks records that are committed here──▶ contradicted (no truncation, no campaign)
 *
 * The source has adopted the candidate's epoch, so its log does not grow meanwhile. But a source that lost
 * records after it voted could make this node truncate committed ones. Each fetch therefore carries
 * `expects`, the store and the end of the source's log. A node that no longer matches does not answer; an
 * answer without records is no progress.
 *
 * An unanswered fetch is followed by probes, as in secondary/core/entries/gap-repair.ts.
 */

import { BATCH_RECORDS_MAX } from '#protocol/limits';
import { isAtLeastAsUpToDate } from '#protocol/log/outline';
import type { ReplicaLog } from '#protocol/log/replica-log';
import { trace } from '#protocol/trace';
import { type MessageOf, type Sender, saidEnd } from '#protocol/wire/messages';
import type { MasterEffect } from '../events';
import type { Refuser } from './election';

/** Time after which an unanswered fetch is followed by a probe. */
const RETRY_MS = 500;
/** Time without a fitting answer after which the source is abandoned. It doubles with each one in a row, for narrow links. */
const GIVE_UP_MS = { first: 3_000, longest: 24_000 };

/** One catch-up from one source. Times are milliseconds. */
export class CatchUp {
  /** The source lacks entries that are known to be committed here. */
  isContradicted = false;
  /** Number of appended batches and truncations. */
  steps = 0;
  private askAt: number;
  private awaits: 'nothing' | 'records' | 'probe' = 'nothing';
  /** Time of the last fitting answer. */
  private heardAt: number;

  constructor(
    private readonly log: ReplicaLog,
    readonly source: Refuser & { readonly replyTo: string },
    private readonly asker: Sender & { readonly node: string },
    now: number,
    /** Catch-ups in a row that have stalled before this one. */
    private readonly stalls = 0,
  ) {
    this.askAt = now;
    this.heardAt = now;
  }

  get isDone(): boolean {
    return this.log.isIdle && isAtLeastAsUpToDate(this.log.outline.last, this.source.last);
  }

  isStalled(now: number): boolean {
    return now - this.heardAt >= Math.min(GIVE_UP_MS.first * 2 ** this.stalls, GIVE_UP_MS.longest) && this.log.isIdle;
  }

  /** Fetches the next records, unless a fetch or a write is under way. */
  ask(now: number, out: MasterEffect[]): void {
    if (now < this.askAt || this.isDone || !this.log.isIdle || !this.log.trimPoint.isSaved) return;
    this.askAt = now + RETRY_MS;
    const { index, epoch: lastEpoch, reign: lastReign } = this.log.outline.last;
    const { store, last, lastSeq } = this.source;
    const expects = { store, ...saidEnd(last, lastSeq) };
    const range = { from: index + 1, lastEpoch, lastReign, limit: BATCH_RECORDS_MAX };
    this.awaits = this.awaits === 'nothing' ? 'records' : 'probe';
    const probe = this.awaits === 'probe' ? ({ probe: true } as const) : {};
    const message = { type: 'fetch', ...this.asker, ...range, expects, ...probe } as const;
    out.push({ do: 'send', to: this.source.replyTo, message });
  }

  /**
   * Appends the records of an answer. An answer that does not follow the end of the log is late and
   * is ignored: it does not count as progress, so a source whose answers never fit is abandoned.
   */
  receive(now: number, batch: MessageOf<'entries'>, out: MasterEffect[]): void {
    const { log } = this;
    const [first] = batch.records;
    if (!log.isIdle || !log.isFollowedBy(batch)) return;
    if (first === undefined) return this.awaits === 'probe' ? this.askAnew(now, out) : undefined;
    if (!log.outline.isFollowedBy(first)) return;
    this.heardAt = now;
    this.steps += 1;
    for (const record of batch.records) log.append(record);
    log.flush(out);
  }

  /** The source has dropped the next records: this node needs a snapshot, and begins again with it. */
  trimmed(now: number, message: MessageOf<'trimmed'>, out: MasterEffect[]): void {
    this.heardAt = now;
    this.log.takeSnapshot(message, this.source.replyTo, out);
  }

  /** The logs part: truncates the tail, which no majority holds, and fetches from there. */
  diverged(now: number, ends: MessageOf<'diverged'>, out: MasterEffect[]): void {
    const truncation = this.log.truncateFor(ends, { source: this.source.node }, out);
    if (truncation === null) return;
    if (truncation.isRefused) {
      this.isContradicted = true;
      const refused = { ...truncation.facts, commit: this.log.commitSeq };
      out.push(trace('error', 'log.source-lacks-committed', refused));
      return;
    }
    this.steps += 1;
    this.proceed(now, out);
  }

  /** The fetched records are durable: fetches the next ones, if any are missing. */
  proceed(now: number, out: MasterEffect[]): void {
    this.heardAt = now;
    this.askAnew(now, out);
  }

  private askAnew(now: number, out: MasterEffect[]): void {
    this.awaits = 'nothing';
    this.askAt = now;
    this.ask(now, out);
  }
}
