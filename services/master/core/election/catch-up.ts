/**
 * Fetches the records that a candidate lacks from the *source*: the most up-to-date node that refused to vote
 * for it. If the two logs diverge, the candidate first truncates its own tail. campaign.ts is the caller.
 *
 *     fetching ──records──▶ storing ──durable──▶ fetching … ──the last record is here──▶ done
 *        ├──no usable answer in time──▶ stalled (campaign again)
 *        └──the source lacks records that are committed here──▶ contradicted (no truncation, no campaign)
 *
 * The source has adopted the candidate's epoch, so its log does not grow meanwhile. But the source may lose
 * records after its refusal, and could then make this node truncate committed ones. Each fetch therefore
 * names the source's store and the end of its log in `expects`. A source that no longer matches them does not
 * answer, so the catch-up stalls.
 *
 * An unanswered fetch is not simply repeated, because its records may still be on a slow link. The candidate
 * sends *probes* instead, which are fetches for no records. A probe's answer takes the same path as the
 * records. If it arrives first, the records count as lost and are fetched again. A probe's answer does not
 * restart the stall timeout.
 */

import { BATCH_RECORDS_MAX } from '#protocol/limits';
import { isAtLeastAsUpToDate } from '#protocol/log/outline';
import type { ReplicaLog } from '#protocol/log/replica-log';
import { trace } from '#protocol/trace';
import { endFields, type MessageOf, type Sender } from '#protocol/wire/messages';
import type { MasterEffect } from '../events';
import type { Refuser } from './election';

/** The time after which an unanswered fetch or probe is followed by a probe. */
const RETRY_MS = 500;
/**
 * The time without a usable answer after which the catch-up has stalled. It doubles with each consecutive
 * stall, so that a batch can eventually cross a slow link.
 */
const GIVE_UP_MS = { first: 3_000, longest: 24_000 };

/** One catch-up from one source. Times are in milliseconds. */
export class CatchUp {
  /** The source lacks entries that are known to be committed here. */
  isContradicted = false;
  /** The number of batches appended and truncations made so far. */
  steps = 0;
  private askAt: number;
  private awaits: 'nothing' | 'records' | 'probe' = 'nothing';
  /** The time of the last usable answer or completed write. The stall timeout counts from it. */
  private heardAt: number;

  constructor(
    private readonly log: ReplicaLog,
    readonly source: Refuser & { readonly replyTo: string },
    private readonly asker: Sender & { readonly node: string },
    now: number,
    /** The number of consecutive earlier catch-ups that ended without progress. */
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

  /**
   * Sends a fetch or a probe if one is due, unless records or a trim point are still being saved.
   *
   * A trim point learned from another node takes effect only once it is saved. If this node fetched before
   * that, it could show trimmed entries to readers until the trim record arrives.
   */
  ask(now: number, out: MasterEffect[]): void {
    if (now < this.askAt || this.isDone || !this.log.isIdle || !this.log.trimPoint.isSaved) return;
    this.askAt = now + RETRY_MS;
    const { index, epoch: lastEpoch, reign: lastReign } = this.log.outline.last;
    const { store, last, lastSeq } = this.source;
    const expects = { store, ...endFields(last, lastSeq) };
    const range = { from: index + 1, lastEpoch, lastReign, limit: BATCH_RECORDS_MAX };
    this.awaits = this.awaits === 'nothing' ? 'records' : 'probe';
    const probe = this.awaits === 'probe' ? ({ probe: true } as const) : {};
    const message = { type: 'fetch', ...this.asker, ...range, expects, ...probe } as const;
    out.push({ do: 'send', to: this.source.replyTo, message });
  }

  /**
   * Appends the records of an answer. An answer that does not continue this log is late, and is ignored. It
   * does not count as progress, so a source whose answers never fit is abandoned.
   */
  receive(now: number, batch: MessageOf<'entries'>, out: MasterEffect[]): void {
    const { log } = this;
    const [first] = batch.records;
    if (!log.isIdle || !log.isFollowedBy(batch)) return;
    if (first === undefined) {
      // A probe's answer has arrived before the records, so they are lost.
      if (this.awaits === 'probe') this.fetchAtOnce(now, out);
      return;
    }
    if (!log.outline.isFollowedBy(first)) return;
    this.heardAt = now;
    this.steps += 1;
    for (const record of batch.records) log.append(record);
    log.flush(out);
  }

  /** Requests a snapshot, because the source has deleted the records that this node needs next. */
  trimmed(now: number, message: MessageOf<'trimmed'>, out: MasterEffect[]): void {
    this.heardAt = now;
    this.log.takeSnapshot(message, this.source.replyTo, out);
  }

  /**
   * Truncates the tail that conflicts with the source's log, and fetches from there. If that would remove
   * committed records, it sets `isContradicted` instead.
   */
  diverged(now: number, message: MessageOf<'diverged'>, out: MasterEffect[]): void {
    const truncation = this.log.truncateFor(message, { source: this.source.node }, out);
    // Null means that there is nothing to truncate, or that a write is under way.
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

  /** Fetches the next records, if any are missing, after a write or a truncation. */
  proceed(now: number, out: MasterEffect[]): void {
    this.heardAt = now;
    this.fetchAtOnce(now, out);
  }

  private fetchAtOnce(now: number, out: MasterEffect[]): void {
    this.awaits = 'nothing';
    this.askAt = now;
    this.ask(now, out);
  }
}
