/**
 * Sends server-sent events to one reader that follows the log. What readers share is in tail.ts.
 *
 *     resuming       its token is judged (resume-token.ts) → reading, after `event: reset` if it
 *                    has to drop entries
 *     reading        at the end of the log → idle
 *     idle           the end has moved → reading; silent for KEEP_ALIVE_MS: a comment, so that
 *                    proxies keep the connection; new entries do not reach the node: `: stale`
 *     reading, idle  the entries that it needs next were trimmed → `event: reset`, then reading from
 *                    the first one that is kept
 *     reading, idle  entries that it was sent are truncated → `event: reset`, then reading from
 *                    where the log was truncated
 *     any            nothing taken for `stalledMs`, or the node stops, is foreign or was removed →
 *                    cut off: `event: error` with a problem, then the end of the stream
 *
 * A truncation is noticed in the turn in which it happens. From then on nothing that was read
 * before it is written: the result of a read in progress is discarded, and a reader that is busy or
 * stalled is sent one reset, however many truncations there were, before its next entry.
 *
 * The tail of a stream stays at the last entry that it sent, however far the log has grown since.
 * Trims and truncations of later entries of other streams therefore cause no reset.
 *
 * A tail with a filter advances over the entries that it omits, also those of other streams, and
 * reports that with `event: progress` (progress.ts).
 */
import type { ServerResponse } from 'node:http';
import type { ResetReason, ResumePoint, ResumeVerdict } from '#protocol/resume-token';
import { onClose } from '../on-close';
import { PROBLEM_KINDS, type Problem } from '../problem';
import { type EventChunk, errorEvent, type Reset } from './events';
import type { EntryFilter } from './filters/filter';
import { type Progress, ProgressReports } from './filters/progress';
import type { Read } from './limits/reads';
import type { EntryScan } from './scan';

/** Time for the last event of a reader that was cut off to be sent. */
const LINGER_MS = 1_000;

export interface TailQuery {
  /** First seq, unless the client resumes; without `stream`, at least the first retained one. */
  readonly from: number;
  /** Position of the last entry that the client has; null when it does not resume. */
  readonly resume: ResumePoint | null;
  /**
   * Number of entries after which the stream ends, including those sent again after a reset; null
   * for no end.
   */
  readonly limit: number | null;
  readonly committed: boolean;
  /** Null or left out: the whole log. */
  readonly stream?: string | null;
  /** Null or left out: none. */
  readonly filter?: EntryFilter | null;
  /** Lower versions of `stream` are omitted, also when the client resumes. */
  readonly fromVersion?: number | null;
  /** Entries below this seq are omitted if they are earlier than this time, in ms since 1970. */
  readonly early?: { readonly below: number; readonly ms: number } | null;
  /** The log that was asked for; null for the log of this node's master. */
  readonly log: string | null;
  /** Called before the reader is cut off for taking nothing. */
  readonly onStalled?: () => void;
}

/** A tail's request for its next chunk. */
export interface Wanted {
  readonly query: TailQuery;
  /** The maximum number of events. */
  readonly left: number;
  readonly read: Read;
}

interface TailParts {
  readonly read: Read;
  readonly stalledMs: number;
  readonly seqGraceMs: number;
  readonly endOf: (query: TailQuery) => number;
  /** The head or the commit, whatever the query's stream. */
  readonly logEndOf: (query: TailQuery) => number;
  readonly firstOf: () => number;
  readonly isTrimmedFrom: (from: number, query: TailQuery) => boolean;
  /** Whether the query would omit all trimmed entries from this seq on. */
  readonly omitsTrimmed: (from: number, query: TailQuery) => boolean;
  readonly nextChunk: (scan: EntryScan, wanted: Wanted) => Promise<EventChunk | null>;
  readonly pause: (sent: number) => Promise<void>;
  readonly judge: (point: ResumePoint, query: TailQuery) => ResumeVerdict;
  readonly resetText: (reset: Reset) => string;
  readonly progressText: (progress: Progress) => string;
}

export class Tail {
  /** Lowest seq that the next entry to send can have. */
  private next: number;
  /** Number of entries that may still be sent. */
  private left: number;
  /** Not null until the token is judged; nothing is sent before. */
  private resume: ResumePoint | null;
  /** Reason of a reset to `next` that the client must still be sent; null when none is due. */
  private owed: ResetReason | null = null;
  /** Null without a filter. */
  private readonly progress: ProgressReports | null;
  private isBusy = false;
  private isOver = false;
  private stalled: NodeJS.Timeout | null = null;
  private grace: NodeJS.Timeout | 'over' | null = null;

  constructor(
    private readonly response: ServerResponse,
    readonly query: TailQuery,
    private readonly parts: TailParts,
  ) {
    this.next = query.from;
    this.resume = query.resume;
    this.left = query.limit ?? Number.MAX_SAFE_INTEGER;
    this.progress = query.filter ? new ProgressReports(query.from - 1, () => this.wake()) : null;
    response.on('drain', () => this.drained());
  }

  run(): void {
    this.isBusy = true;
    this.send().catch((error: unknown) => this.response.destroy(error instanceof Error ? error : undefined));
  }

  /** The log has changed. The tail of a stream is woken by its own entries, and else only to report progress. */
  moved(): void {
    const waitsForStream = typeof this.query.stream === 'string' && this.resume === null && this.owed === null;
    if (!waitsForStream || this.progress?.isDueElseWake()) this.wake();
  }

  /** There may be more to send. */
  wake(): void {
    if (!this.isBusy && !this.isOver) this.run();
  }

  /**
   * The log was truncated from `before` to `head`. A reader that waits for an entry beyond `before`
   * has seen none of the removed entries; one that is not judged yet will be judged later.
   */
  recordTruncation({ before, head }: { readonly before: number; readonly head: number }): void {
    if (this.next <= head + 1 || this.next > before + 1) return;
    this.next = head + 1;
    this.owed ??= 'cut';
  }

  /**
   * A tail that waits for the disk stays silent, so that its client tries another node. One that only waits behind
   * other readers does not: its client would reconnect, and lose its place in the queue.
   */
  comment(text: string): void {
    if ((!this.isBusy || this.parts.read.isWaiting) && !this.isOver) this.response.write(text);
  }

  /**
   * Sends the problem as the last event and ends the response. What the client has not taken after
   * LINGER_MS is dropped with the connection.
   */
  cutOff(problem: Problem): void {
    if (this.isOver) return;
    this.close();
    this.response.end(errorEvent(problem));
    const linger = setTimeout(() => this.response.destroy(), LINGER_MS).unref();
    onClose(this.response, () => clearTimeout(linger));
  }

  close(): void {
    this.isOver = true;
    this.progress?.close();
    if (this.stalled !== null) clearTimeout(this.stalled);
    if (this.grace !== null && this.grace !== 'over') clearTimeout(this.grace);
  }

  private async send(): Promise<void> {
    while (!this.isOver && !this.response.writableNeedDrain) {
      this.parts.read.release();
      const scan = this.nextScan();
      if (scan === null || !(await this.sendFrom(scan))) break;
    }
    this.isBusy = this.response.writableNeedDrain && !this.isOver;
    if (this.isBusy) this.stalled = setTimeout(() => this.cutOffStalled(), this.parts.stalledMs);
    else if (this.left === 0 && !this.isOver) {
      this.close();
      this.response.end();
    }
  }

  /** Sends the resets and reports that are due. Returns null if there are no entries to send now. */
  private nextScan(): EntryScan | null {
    if (!this.hasResumed()) return null;
    this.sayReset();
    this.skipTrimmed();
    this.sayReset();
    const { stream = null } = this.query;
    const to = this.parts.endOf(this.query);
    if (this.left === 0) return null;
    if (to >= this.next) return { stream, from: this.next, to, limit: to - this.next + 1, order: 'asc' };
    this.parts.read.hasCaughtUp = true;
    this.reportEnd();
    return null;
  }

  /**
   * Sends the first chunk of the scan, and resolves with whether the tail should look for more. As a part of the
   * loop, it would keep each chunk in memory while the next one waits for its step.
   */
  private async sendFrom(scan: EntryScan): Promise<boolean> {
    const { query, left, parts } = this;
    const chunk = await parts.nextChunk(scan, { query, left, read: parts.read });
    if (this.isOver || chunk === null) return true;
    if ((chunk.scanned?.seq ?? chunk.last) === 0) return parts.isTrimmedFrom(this.next, query);
    this.sendChunk(chunk);
    if (chunk.scanned === undefined || this.next > scan.to || this.left === 0) return true;
    this.sayProgress(this.progress?.whileScanning(this.next - 1));
    return parts.pause(chunk.count).then(() => true);
  }

  private sendChunk({ bytes, count, last, scanned }: EventChunk): void {
    this.next = (scanned?.seq ?? last) + 1;
    this.left -= count;
    this.progress?.recordInput(scanned?.input ?? 0);
    if (count === 0) return;
    this.response.write(bytes);
    this.progress?.recordEvent(last);
  }

  private reportEnd(): void {
    if (this.progress === null) return;
    const end = this.parts.logEndOf(this.query);
    if (this.next > end + 1) return;
    this.next = end + 1;
    this.sayProgress(this.progress.atEnd(end));
  }

  private sayProgress(progress: Progress | null | undefined): void {
    if (progress) this.response.write(this.parts.progressText(progress));
  }

  private cutOffStalled(): void {
    this.query.onStalled?.();
    this.cutOff(tooSlow(this.parts.stalledMs));
  }

  /** Whether it is decided where to continue. */
  private hasResumed(): boolean {
    if (this.resume === null) return true;
    const verdict = this.parts.judge(this.resume, this.query);
    if (verdict.verdict === 'wait' || (verdict.verdict === 'reset' && !this.mayReset(this.resume))) return false;
    this.resume = null;
    this.next = verdict.from;
    this.progress?.recordEvent(verdict.from - 1);
    this.owed = verdict.verdict === 'reset' ? verdict.reason : null;
    return true;
  }

  private mayReset({ kind }: ResumePoint): boolean {
    if (kind === 'token' || this.grace === 'over') return true;
    this.grace ??= setTimeout(() => {
      this.grace = 'over';
      this.wake();
    }, this.parts.seqGraceMs);
    return false;
  }

  /** The client was slower than the log was trimmed. */
  private skipTrimmed(): void {
    if (!this.parts.isTrimmedFrom(this.next, this.query)) return;
    if (!this.parts.omitsTrimmed(this.next, this.query)) this.owed ??= 'trimmed';
    this.next = this.parts.firstOf();
  }

  private sayReset(): void {
    if (this.owed === null) return;
    this.response.write(this.parts.resetText({ reason: this.owed, from: this.next }));
    this.progress?.recordReset(this.next - 1);
    this.owed = null;
  }

  /** Only a `send` that has ended for lack of room is restarted. A second one would repeat entries. */
  private drained(): void {
    if (this.stalled === null) return;
    clearTimeout(this.stalled);
    this.stalled = null;
    if (!this.isOver) this.run();
  }
}

function tooSlow(stalledMs: number): Problem {
  const detail = `the client read nothing for ${stalledMs} ms; resume with Last-Event-ID`;
  return { kind: PROBLEM_KINDS.slowReader, detail };
}
