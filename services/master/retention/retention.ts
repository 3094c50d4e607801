/**
 * Trims the log periodically, according to the retention settings. The core checks these trims like an
 * operator's (core/phases/trimming.ts).
 *
 * - RETENTION_ENTRIES and RETENTION_BYTES set how much is kept at least. They trim at the boundaries of this
 *   store's segment files. While any node's disk is full, they trim exactly at the limit instead.
 * - RETENTION_AGE sets how long entries are kept (expiry.ts). It always trims exactly, and a purge follows.
 *
 * An operator's trim appends a trim record, which stays in the log for ever. Retention trims too often for
 * that, so it usually only moves the trim point in the hard state. It still writes a record now and then,
 * because only a record makes the nodes forget *expired ids*: the ids of trimmed entries beyond ID_RETENTION.
 *
 * The interval between those records doubles up to a limit. The shortest interval applies while a disk is
 * full, or while many expired ids have piled up.
 */
import type { Trace } from '#amqp/trace';
import { type LogStore, StorageError } from '#storage/log-store';
import type { Trim, TrimOptions } from '../core/events';
import type { MasterView } from '../core/view';
import { Expiry, type ExpiryParts } from './expiry';

/** The interval at which retention checks whether anything is due to be trimmed. */
const CHECK_MS = 10_000;
/** The interval at which the commit position is sampled. A second is the smallest unit of RETENTION_AGE. */
const SAMPLE_MS = 1_000;
/** The interval between two trim records, which doubles with each record. */
const RECORD_MS = { first: 60_000, longest: 6 * 3_600_000 };
/** Unless a file was freed, a trim record is written only if it covers at least this many more entries. */
const RECORD_ENTRIES = 16_384;
/** The fewest expired ids that justify an early trim record. They take 24 MB of index. */
const EXPIRED_IDS_MIN = 1_000_000;
/**
 * A purge is delayed by RETENTION_AGE / PURGE_DELAY_DIVISOR, up to `PURGE_DELAY_MS_MAX`, because it rewrites
 * part of a file on every node.
 */
const PURGE_DELAY_DIVISOR = 10;
const PURGE_DELAY_MS_MAX = 3_600_000;

/** The retention limits. Null means no limit. If several are set, the one that keeps the least applies. */
export interface RetentionBounds {
  readonly entries: number | null;
  /** The size of this node's log, including the store's overhead. */
  readonly bytes: number | null;
  readonly ageMs: number | null;
  /**
   * The number of recent entries whose ids are remembered, even if the entries are trimmed. A trim record
   * forgets the ids of older trimmed entries.
   */
  readonly ids: number | null;
}

interface RetentionParts extends ExpiryParts {
  readonly bounds: RetentionBounds;
  readonly store: Pick<LogStore, 'dropPoints' | 'indexKeeping'>;
  /**
   * The master's state. `canTrim` is true only while this node leads and accepts trims. `first` is the first
   * retained seq, and `fullNodes` are the nodes whose disks are full.
   */
  readonly view: ExpiryParts['view'] & Pick<MasterView, 'fullNodes'>;
  readonly trace: Trace;
  readonly trim: (before: number, options?: TrimOptions) => Promise<Trim>;
}

export class Retention {
  private timers: readonly NodeJS.Timeout[] = [];
  private isChecking = false;
  /** The warnings from the last check. */
  private clockWarnings: readonly string[] = [];
  private readonly expiry: Expiry | null;
  /** The reason why the last trim was blocked, for `/health`. It is null if there is nothing to report. */
  private refusal: string | null = null;
  /** The seq of the damaged entry at which RETENTION_AGE has stopped, or null if there is none. */
  private damaged: number | null = null;
  /** True if a whole file has become trimmable since the last trim record. */
  private hasFreedFile = false;
  private recordedAt = Number.NEGATIVE_INFINITY;
  /** The current interval between trim records. The first record doubles it to `RECORD_MS.first`. */
  private recordMs = RECORD_MS.first / 2;
  /** The seq below which a purge was last announced. */
  private purgedBefore = 1;
  /**
   * The monotonic time at which the next purge is due, or null if none is pending. It starts at 0, so that a
   * new master repeats its predecessor's purge at once.
   */
  private purgeAt: number | null = 0;

  constructor(private readonly parts: RetentionParts) {
    const { ageMs } = parts.bounds;
    this.expiry = ageMs === null ? null : new Expiry(parts, ageMs);
  }

  start(): void {
    if (this.timers.length > 0) return;
    this.timers = [setInterval(() => this.expiry?.sample(), SAMPLE_MS), setInterval(() => void this.check(), CHECK_MS)];
  }

  stop(): void {
    for (const timer of this.timers) clearInterval(timer);
    this.timers = [];
  }

  /** Messages about wrong clocks that delay RETENTION_AGE. */
  get warnings(): readonly string[] {
    return this.parts.view.canTrim ? this.clockWarnings : [];
  }

  /** Messages about whatever blocks retention's trims. */
  get obstacles(): readonly string[] {
    return this.parts.view.canTrim && this.refusal !== null ? [this.refusal] : [];
  }

  /** Messages about damage that delays RETENTION_AGE. `/health` adds them to the store's own `losses`. */
  get losses(): readonly string[] {
    const { damaged } = this;
    if (damaged === null || !this.parts.view.canTrim) return [];
    return [
      `damage blocks retention at entry ${damaged}, whose age is unknown. RETENTION_AGE passes it after a repair or a trim, or once this master has led for one retention period`,
    ];
  }

  /** Trims whatever is due. A refused trim is tried again at the next call. */
  async check(): Promise<void> {
    if (this.isChecking || !this.parts.view.canTrim) return;
    this.isChecking = true;
    try {
      await this.trimTo(await this.findFirstByAge());
    } catch (error) {
      // A `StorageError` needs no handling here: either the reader has reported it, or the node is stopping.
      if (!(error instanceof StorageError)) throw error;
    } finally {
      this.isChecking = false;
    }
  }

  /** Trims as far as any limit asks for. `firstByAge` is the first seq that RETENTION_AGE keeps. */
  private async trimTo(firstByAge: number): Promise<void> {
    const { view, trim } = this.parts;
    const byFiles = this.firstByFiles(firstByAge);
    const before = Math.max(byFiles, firstByAge, view.fullNodes.length > 0 ? this.firstBySize() : 1);
    this.hasFreedFile ||= byFiles > view.first;
    const purge = this.isPurgeDue(before);
    const result = before > view.first || purge ? await trim(before, { isUnrecorded: true, purge }) : null;
    this.refusal = result === null ? null : refusalIn(result);
    if (result !== null && result.outcome !== 'done') return;
    if (purge) {
      this.purgedBefore = before;
      this.purgeAt = null;
    }
    this.recordIfDue(before);
  }

  private isPurgeDue(before: number): boolean {
    const { ageMs } = this.parts.bounds;
    const now = performance.now();
    if (ageMs === null || before <= this.purgedBefore) this.purgeAt = null;
    else this.purgeAt ??= now + Math.min(ageMs / PURGE_DELAY_DIVISOR, PURGE_DELAY_MS_MAX);
    return this.purgeAt !== null && now >= this.purgeAt;
  }

  /**
   * Appends a trim record if one is due. Its commit is not awaited, so that entries keep expiring without a
   * quorum.
   */
  private recordIfDue(before: number): void {
    const { view, trim, bounds } = this.parts;
    const { outline, commit, fullNodes } = view;
    // `firstSeqAt` and `idsFromAt` return what the trim records so far have set: the first retained seq, and
    // the first seq whose id is remembered. `expiredIds` is thus the number of ids that a new record would
    // forget.
    const unrecordedEntries = before - outline.firstSeqAt(outline.lastIndex);
    const now = performance.now();
    const ids = bounds.ids ?? Number.POSITIVE_INFINITY;
    const expiredIds = Math.min(before, commit + 1 - ids) - outline.idsFromAt(outline.lastIndex);
    const isUrgent = fullNodes.length > 0 || expiredIds >= Math.max(ids, EXPIRED_IDS_MIN);
    const isDue = now - this.recordedAt >= (isUrgent ? RECORD_MS.first : this.recordMs);
    const isWorthRecording = unrecordedEntries >= (this.hasFreedFile ? 1 : RECORD_ENTRIES);
    if (!isWorthRecording || !isDue) return;
    this.hasFreedFile = false;
    this.recordedAt = now;
    this.recordMs = Math.min(2 * this.recordMs, RECORD_MS.longest);
    void trim(before);
  }

  /** Returns the seq of the first entry to keep if only whole files are trimmed. */
  private firstByFiles(firstByAge: number): number {
    const { bounds, view } = this.parts;
    let before = view.first;
    for (const { next, bytesAfter } of this.candidates) {
      const isBeyondEntries = bounds.entries !== null && view.head - next + 1 >= bounds.entries;
      const isBeyondBytes = bounds.bytes !== null && bytesAfter >= bounds.bytes;
      if (isBeyondEntries || isBeyondBytes || next <= firstByAge) before = Math.max(before, next);
    }
    return before;
  }

  /**
   * Returns the seq of the first entry that RETENTION_ENTRIES and RETENTION_BYTES keep, ignoring file
   * boundaries.
   */
  private firstBySize(): number {
    const { bounds, view, store } = this.parts;
    const byEntries = bounds.entries === null ? 0 : view.head - bounds.entries;
    const byBytes = bounds.bytes === null ? 0 : view.outline.seqAt(store.indexKeeping(bounds.bytes));
    return Math.min(Math.max(byEntries, byBytes), view.commit) + 1;
  }

  /**
   * Returns the seq of the first entry that RETENTION_AGE keeps. It also logs any change of the clock
   * warnings.
   */
  private async findFirstByAge(): Promise<number> {
    const { view, trace } = this.parts;
    if (this.expiry === null) return view.first;
    // `judge` gets the last seq of each file in order to warn of an entry whose late timestamp keeps later,
    // expired files from being trimmed.
    const {
      keptSeq: firstByAge,
      warnings,
      isDamaged = false,
    } = await this.expiry.judge(this.candidates.map(({ next }) => next - 1));
    const reason = warnings.join('; ');
    if (reason !== this.clockWarnings.join('; ')) {
      if (reason === '') trace('info', 'retention.clocks-ok', {});
      else trace('warn', 'retention.clock-fault', { reason });
    }
    this.clockWarnings = warnings;
    this.damaged = isDamaged ? firstByAge : null;
    return firstByAge;
  }

  /**
   * The committed trim points that would free a whole file, in ascending order. `next` is the first seq that
   * would be kept, and `bytesAfter` is the size that would remain.
   */
  private get candidates(): readonly { readonly next: number; readonly bytesAfter: number }[] {
    const { store, view } = this.parts;
    return store.dropPoints
      .map(({ index, bytesAfter }) => ({ next: view.outline.seqAt(index) + 1, bytesAfter }))
      .filter(({ next }) => next <= view.commit + 1);
  }
}

function refusalIn(trim: Trim): string | null {
  if (trim.outcome === 'not-known')
    return `retention is blocked by ${trim.nodes.join(', ')}, which cannot follow a trimmed log (LOG_STORE=memory, or not heard yet)`;
  if (trim.outcome === 'not-published') return 'retention waits for the committed stream, which lacks the entries';
  return trim.outcome === 'without-quorum' ? 'retention is blocked by QUORUM_APPEND=false' : null;
}
