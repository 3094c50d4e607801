/**
 * Sends server-sent events to one client that follows the log. tail.ts has the parts that all tails share.
 *
 * A tail is in one of three states:
 * - *Resuming*: the client has sent `Last-Event-ID`, and the node cannot tell yet where it continues. Once
 *   that is decided, the tail starts reading, after `event: reset` if the client has to drop entries.
 * - *Reading*: the tail sends chunks until it reaches the end of the log, and then becomes idle.
 * - *Idle*: the tail waits for the end to move. tail.ts sends periodic comments, so that proxies keep the
 *   connection, and `: stale` if new entries do not reach the node.
 *
 * Three things can interrupt a tail:
 * - The entries that it needs next are trimmed. It sends `event: reset`, and continues at the first retained
 *   entry.
 * - Entries that it has sent are truncated. It sends `event: reset`, and continues where the log was
 *   truncated.
 * - The client takes nothing for `stalledMs`, or the node stops. The tail is *cut off*: it sends
 *   `event: error` with a problem, and ends the response. A foreign or removed node also cuts off its tails,
 *   unless the client has asked for that node's log with `?log=`.
 *
 * An entry that is larger than a slice is *split* (sending/entry-text.ts), and no event or comment can be
 * sent until it is complete. If that entry is trimmed or truncated meanwhile, the response is broken. The
 * client discards the incomplete event, and resumes after the previous one.
 *
 * A truncation is noticed in the same turn of the event loop. Nothing that was read before it is written
 * afterwards, so the result of a read in progress is discarded. A busy or stalled tail sends one reset before
 * its next entry, however many truncations there were.
 *
 * A tail's *position* is the seq at which it continues (`next`). If the tail follows a stream and has no
 * filter, it looks up only that stream's entries, so its position advances only with those entries.
 * Trims and truncations of later entries of other streams therefore cause no reset. The position of a
 * filtered tail also advances over the entries that it omits, including those of other streams. The tail
 * reports that with `event: progress` (filters/progress.ts).
 */
import type { ServerResponse } from 'node:http';
import type { ResetReason, ResumePoint, ResumeVerdict } from '#protocol/resume-token';
import { onClose } from '../on-close';
import type { Problem } from '../problem';
import { type EventChunk, errorEvent, type Reset } from './events';
import type { EntryFilter } from './filters/filter';
import { type Progress, ProgressReports } from './filters/progress';
import type { Read } from './limits/reads';
import type { LogReader } from './log-reader';
import type { EntryScan } from './scan';
import { type Remainder, type Sending, sendRemainder, sendText } from './sending/entry-text';

/**
 * The time for which a client that was cut off can still receive the last event, before its socket is
 * destroyed.
 */
const LINGER_MS = 1_000;

export interface TailQuery {
  /**
   * The first seq to send, unless the client resumes. For a tail without a stream or a filter, `EntryTails`
   * raises it to the first retained seq.
   */
  readonly from: number;
  /** The position of the last entry that the client has, or null if the client does not resume. */
  readonly resume: ResumePoint | null;
  /**
   * The number of entries after which the response ends, or null for no limit. Entries that are sent again
   * after a reset count again.
   */
  readonly limit: number | null;
  readonly committed: boolean;
  /** The stream to follow. Without it, the tail follows the whole log. */
  readonly stream?: string | null;
  readonly filter?: EntryFilter | null;
  /** Lower versions of `stream` are omitted, also when the client resumes. */
  readonly fromVersion?: number | null;
  /**
   * The part of a `fromTime` that is still to be applied. `withTimeStart` searches only the committed
   * entries, so the uncommitted ones, with a seq under `below`, may still be too early. They are omitted if
   * their time is before `ms`, in milliseconds since 1970.
   */
  readonly early?: { readonly below: number; readonly ms: number } | null;
  /** The log that the client has named, or null for the log of this node's master. */
  readonly log: string | null;
}

/** A tail's request for its next chunk. */
export interface Wanted {
  readonly query: TailQuery;
  /** The number of entries that the tail may still send. */
  readonly left: number;
  readonly read: Read;
}

/** The limits of a tail, and the functions of `EntryTails` through which it reads the log. */
interface TailParts {
  readonly reader: LogReader;
  readonly read: Read;
  /** The time for which a reset is delayed if the client has resumed with a plain seq. See `mayReset`. */
  readonly seqGraceMs: number;
  /** Returns the seq of the last entry in the query's stream, or in the log if the query names no stream. */
  readonly endOf: (query: TailQuery) => number;
  /** Returns the head or the commit, even if the query names a stream. */
  readonly logEndOf: (query: TailQuery) => number;
  readonly firstOf: () => number;
  /** Whether an entry of the query's stream, or of the log, was trimmed at or after the seq `from`. */
  readonly isTrimmedFrom: (from: number, query: TailQuery) => boolean;
  /** Whether the query would omit all trimmed entries from this seq on. */
  readonly omitsTrimmed: (from: number, query: TailQuery) => boolean;
  /** Reads the first events of the scan. Resolves with null if the log was truncated meanwhile. */
  readonly nextChunk: (scan: EntryScan, wanted: Wanted) => Promise<EventChunk | null>;
  /** Paces a filtered scan between two slices. `sent` is the number of matches in the last slice. */
  readonly pause: (sent: number) => Promise<void>;
  /** Decides whether a resuming client continues, is reset or has to wait. */
  readonly judge: (point: ResumePoint, query: TailQuery) => ResumeVerdict;
  readonly resetText: (reset: Reset) => string;
  readonly progressText: (progress: Progress) => string;
}

interface SentChunk {
  readonly remainder: Remainder | null;
  /** Whether the tail has examined entries in order to omit some. */
  readonly isFiltered: boolean;
}

export class Tail {
  /** The lowest seq that the next entry to send can have. */
  private next: number;
  /** Number of entries that may still be sent. */
  private left: number;
  /**
   * The client's resume point, or null once the tail knows where to continue. No entry is sent before that.
   */
  private resume: ResumePoint | null;
  /** The reason for a reset to `next` that has yet to be sent, or null if no reset is due. */
  private pendingReset: ResetReason | null = null;
  /** The progress reports of a filtered tail. It is null without a filter. */
  private readonly progress: ProgressReports | null;
  /** True while `send` runs. */
  private isBusy = false;
  private isOver = false;
  /** Whether only a part of the entry before `next` has been sent. */
  private isSplit = false;
  /** The event of a cut-off that waits for the end of a split entry, or null if there is none. */
  private lastEvent: string | null = null;
  /** The number of truncations. A chunk is obsolete once it has changed. */
  private truncations = 0;
  /** The timer for `seqGraceMs`. It is null until `mayReset` starts it, and `over` once it has fired. */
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
  }

  run(): void {
    this.isBusy = true;
    this.send().catch((error: unknown) => this.response.destroy(error instanceof Error ? error : undefined));
  }

  /**
   * Handles a change of the log. `StreamWatch` wakes the tail of a stream when that stream is written. Such a
   * tail is woken here only to resume, to send a reset or to report progress.
   */
  moved(): void {
    const waitsForStream = typeof this.query.stream === 'string' && this.resume === null && this.pendingReset === null;
    // If it is too early for a progress report, `isDueElseWake` sets a timer that wakes the tail later.
    if (!waitsForStream || this.progress?.isDueElseWake()) this.wake();
  }

  /** Looks for more to send, unless the tail is busy or has ended. */
  wake(): void {
    if (!this.isBusy && !this.isOver) this.run();
  }

  /**
   * Handles a truncation that has lowered the log's head from `before` to `head`. Schedules a reset if the
   * tail has already passed one of the removed entries.
   *
   * A client that has asked to start beyond the old head needs no reset, because it was sent none of the
   * removed entries. For a tail that is still resuming, `tryResume` overwrites the outcome.
   */
  recordTruncation({ before, head }: { readonly before: number; readonly head: number }): void {
    this.truncations += 1;
    const hasPassedRemoved = this.next > head + 1;
    const startsBeyondOldHead = this.next > before + 1;
    if (!hasPassedRemoved || startsBeyondOldHead) return;
    this.next = head + 1;
    this.pendingReset ??= 'cut';
    if (this.isSplit) this.response.destroy();
  }

  /**
   * Writes an SSE comment line, unless the tail is busy. A tail that waits for the disk thus stays silent, so
   * that its client tries another node. The exception is a busy tail whose read waits for its turn
   * (`isWaiting`). Without the comment, its client would reconnect, and lose its place in the queue.
   */
  comment(text: string): void {
    const { isWaiting, outlet } = this.parts.read;
    if ((!this.isBusy || isWaiting) && !this.isOver && !this.isSplit && !outlet.isBehind) outlet.write(text);
  }

  /**
   * Sends the problem as the last event, and ends the response. If the client has not taken everything after
   * `LINGER_MS`, the connection is destroyed.
   */
  cutOff(problem: Problem): void {
    if (this.isOver) return;
    this.close();
    if (this.isSplit) this.lastEvent = errorEvent(problem);
    else this.response.end(errorEvent(problem));
    const linger = setTimeout(() => this.response.destroy(), LINGER_MS).unref();
    onClose(this.response, () => clearTimeout(linger));
  }

  close(): void {
    this.isOver = true;
    this.progress?.close();
    if (this.grace !== null && this.grace !== 'over') clearTimeout(this.grace);
  }

  /** Sends chunks at the client's pace, until there is nothing left to send. */
  private async send(): Promise<void> {
    const { read } = this.parts;
    while (!this.isOver) {
      if (read.outlet.isBehind) {
        await read.untilTaken();
        continue;
      }
      const scan = this.nextScan();
      if (scan === null || !(await this.sendFrom(scan))) break;
    }
    this.isBusy = false;
    if (this.isOver) return;
    if (this.left === 0) {
      this.close();
      this.response.end();
    }
  }

  /** Sends the resets and reports that are due. Returns null if there are no entries to send now. */
  private nextScan(): EntryScan | null {
    if (!this.tryResume()) return null;
    // A reset for a truncation precedes a reset for a trim, so that the client learns which entries to drop.
    this.sendPendingReset();
    this.skipTrimmed();
    this.sendPendingReset();
    const { stream = null } = this.query;
    const to = this.parts.endOf(this.query);
    if (this.left === 0) return null;
    if (to >= this.next) return { stream, from: this.next, to, limit: to - this.next + 1, order: 'asc' };
    this.reportEnd();
    return null;
  }

  /** Sends the first entries of the scan, and resolves with whether the tail should look for more. */
  private async sendFrom(scan: EntryScan): Promise<boolean> {
    const { query, left, parts } = this;
    const sent = await this.sendChunk(scan);
    // If the entries were trimmed, the next round skips them. Otherwise the tail waits until it is woken.
    if (sent === 'gone') return parts.isTrimmedFrom(this.next, query);
    if (sent === 'obsolete') return true;
    if (sent.remainder !== null) await this.completeEntry(sent.remainder);
    const isScanOver = this.next > scan.to || this.left === 0;
    if (!sent.isFiltered || isScanOver || this.isOver) return true;
    // A report must not precede the reset that moves the client back.
    if (this.pendingReset === null) this.sendProgress(this.progress?.whileScanning(this.next - 1));
    return parts.pause(left - this.left).then(() => true);
  }

  /**
   * Reads the first chunk of the scan, and sends as much of it as the client takes promptly. This is a
   * separate method, because its caller would keep the chunk in memory while it waits.
   */
  private async sendChunk(scan: EntryScan): Promise<SentChunk | 'gone' | 'obsolete'> {
    const { query, left, parts, truncations } = this;
    const isCurrent = (): boolean => !this.isOver && truncations === this.truncations;
    const chunk = await parts.nextChunk(scan, { query, left, read: parts.read });
    if (chunk === null || !isCurrent()) return 'obsolete';
    const { scanned } = chunk;
    // `last` is the seq of the chunk's last entry. A tail that may omit entries (for a filter, `fromVersion`
    // or `early`) also gets `scanned.seq`, the last seq that was examined. A seq of 0 means that nothing was
    // read.
    if ((scanned?.seq ?? chunk.last) === 0) return 'gone';
    const onSlice = (count: number, isSplit: boolean): void => {
      this.isSplit = isSplit;
      this.left = left - count;
      this.advance(chunk, count);
    };
    const isFiltered = scanned !== undefined;
    if (chunk.count === 0) {
      this.advance(chunk, 0);
      return { remainder: null, isFiltered };
    }
    const { remainder } = await sendText(chunk, this.sendingWhile(isCurrent), { onSlice });
    return { remainder, isFiltered };
  }

  private async completeEntry(remainder: Remainder): Promise<void> {
    await sendRemainder(
      remainder,
      this.sendingWhile(() => !this.response.destroyed),
    );
    this.isSplit = false;
    if (this.lastEvent !== null) this.response.end(this.lastEvent);
  }

  private sendingWhile(mayContinue: () => boolean): Sending {
    return { reader: this.parts.reader, read: this.parts.read, mayContinue };
  }

  /** Moves the tail's position past the first `count` entries of the chunk. */
  private advance({ scanned, inputs, seqAt, count: total }: EventChunk, count: number): void {
    const last = count === 0 ? 0 : seqAt(count - 1);
    const reached = count === total && !this.isSplit ? scanned : undefined;
    this.next = (reached?.seq ?? last) + 1;
    // `input` is the last scanned seq that is not bookkeeping. The progress reports pass it on, so that a
    // consumer knows whether it has a new position to store.
    this.progress?.recordInput(reached?.input ?? inputs?.[count - 1] ?? 0);
    if (count > 0) this.progress?.recordEvent(last);
  }

  /**
   * Advances a filtered tail that has nothing left to scan to the end of the log, and reports that when it is
   * due.
   */
  private reportEnd(): void {
    if (this.progress === null) return;
    const end = this.parts.logEndOf(this.query);
    // A tail that starts beyond the end of the log must not move back.
    if (this.next > end + 1) return;
    this.next = end + 1;
    this.sendProgress(this.progress.atEnd(end));
  }

  private sendProgress(progress: Progress | null | undefined): void {
    if (progress) this.parts.read.outlet.write(this.parts.progressText(progress));
  }

  /** Tries to decide where a resuming client continues. Returns false if the tail has to wait. */
  private tryResume(): boolean {
    if (this.resume === null) return true;
    const verdict = this.parts.judge(this.resume, this.query);
    if (verdict.verdict === 'wait') return false;
    if (verdict.verdict === 'reset' && verdict.reason === 'cut' && !this.mayReset(this.resume)) return false;
    this.resume = null;
    this.next = verdict.from;
    this.progress?.recordEvent(verdict.from - 1);
    this.pendingReset = verdict.verdict === 'reset' ? verdict.reason : null;
    return true;
  }

  /**
   * Whether a resuming client may be reset for a truncation now. A client that has sent a plain seq instead
   * of a token is reset only after `seqGraceMs`. It may have read that entry at the master, and a secondary's
   * knowledge of the master's head may be out of date.
   */
  private mayReset({ kind }: ResumePoint): boolean {
    if (kind === 'token' || this.grace === 'over') return true;
    this.grace ??= setTimeout(() => {
      this.grace = 'over';
      this.wake();
    }, this.parts.seqGraceMs);
    return false;
  }

  /**
   * Moves to the first retained entry if a trim has overtaken the tail. A reset is then due, unless the query
   * omits all the skipped entries anyway.
   */
  private skipTrimmed(): void {
    if (!this.parts.isTrimmedFrom(this.next, this.query)) return;
    if (!this.parts.omitsTrimmed(this.next, this.query)) this.pendingReset ??= 'trimmed';
    this.next = this.parts.firstOf();
  }

  private sendPendingReset(): void {
    if (this.pendingReset === null) return;
    this.parts.read.outlet.write(this.parts.resetText({ reason: this.pendingReset, from: this.next }));
    this.progress?.recordReset(this.next - 1);
    this.pendingReset = null;
  }
}
