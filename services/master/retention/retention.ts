/**
 * Trims the log by the settings: RETENTION_ENTRIES and RETENTION_BYTES say how much is kept at least,
 * RETENTION_AGE for how long. The core decides about each trim as about an operator's.
 *
 * Entries and bytes are trimmed by whole files of this store, and exactly while a node's disk is full.
 * Age is always exact, and is followed by a purge.
 *
 * A trim record stays in the log for ever, so retention only moves the trim point, and writes a record
 * ever more seldom, down to four a day: ID_RETENTION needs it, and so do nodes up to 0.3.0. A full disk,
 * or twice the ids that are to be kept, brings the next one forward.
 */
import type { Trace } from '#amqp/trace';
import { type LogStore, StorageError } from '#storage/log-store';
import type { Trim, TrimWay } from '../core/events';
import type { MasterView } from '../core/view';
import { Expiry, type ExpiryParts } from './expiry';

const LOOK_MS = 10_000;
/** The smallest unit of RETENTION_AGE. */
const SAMPLE_MS = 1_000;
/** Between two records; it doubles with each. A record also needs a freed file, or so many trimmed entries. */
const RECORD_MS = { first: 60_000, longest: 6 * 3_600_000 };
const RECORD_ENTRIES = 16_384;
/** 24 MB of index. Fewer are not worth a record of their own. */
const EXPIRED_IDS_MIN = 1_000_000;
/** A purge rewrites part of a file on every node, so trimmed entries wait for this fraction of RETENTION_AGE. */
const PURGE_SHARE = 10;
const PURGE_MS_MAX = 3_600_000;

/** What is kept of the log at least; null: everything. If several are set, the smallest part is. */
export interface RetentionBounds {
  readonly entries: number | null;
  /** Of this node's log, with what the store needs beside the entries. */
  readonly bytes: number | null;
  readonly ageMs: number | null;
  /** Entries whose ids are known, whether they are kept or not. A trim forgets the ids of older ones. */
  readonly ids: number | null;
}

interface RetentionParts extends ExpiryParts {
  readonly bounds: RetentionBounds;
  readonly store: Pick<LogStore, 'dropPoints' | 'indexKeeping'>;
  readonly view: ExpiryParts['view'] & Pick<MasterView, 'fullNodes'>;
  readonly trace: Trace;
  readonly trim: (before: number, way?: TrimWay) => Promise<Trim>;
}

/** The retention of one master. */
export class Retention {
  private timers: readonly NodeJS.Timeout[] = [];
  private isLooking = false;
  private reported: readonly string[] = [];
  private readonly expiry: Expiry | null;
  /** Why the core has refused the last trim; null: it has not. */
  private refusal: string | null = null;
  /** Seq of the damaged entry at which RETENTION_AGE has stopped; null: there is none. */
  private damaged: number | null = null;
  private hasFreedFile = false;
  private recordedAt = Number.NEGATIVE_INFINITY;
  private recordMs = RECORD_MS.first / 2;
  /** The seq below which a purge was announced, and when the next is due. A new master repeats its predecessor's. */
  private purged = 1;
  private purgeAt: number | null = 0;

  constructor(private readonly parts: RetentionParts) {
    const { ageMs } = parts.bounds;
    this.expiry = ageMs === null ? null : new Expiry(parts, ageMs);
  }

  start(): void {
    if (this.timers.length > 0) return;
    this.timers = [setInterval(() => this.expiry?.sample(), SAMPLE_MS), setInterval(() => void this.look(), LOOK_MS)];
  }

  stop(): void {
    for (const timer of this.timers) clearInterval(timer);
    this.timers = [];
  }

  /** How clocks delay RETENTION_AGE, as sentences. */
  get warnings(): readonly string[] {
    return this.parts.view.canTrim ? this.reported : [];
  }

  /** What keeps retention from trimming, as sentences. */
  get obstacles(): readonly string[] {
    return this.parts.view.canTrim && this.refusal !== null ? [this.refusal] : [];
  }

  /** How corruption delays RETENTION_AGE, as sentences beside those of the store. */
  get losses(): readonly string[] {
    const { damaged } = this;
    if (damaged === null || !this.parts.view.canTrim) return [];
    return [
      `damage blocks retention at entry ${damaged}, whose age is unknown. RETENTION_AGE passes it after a repair or a trim, or once this master has led for one retention period`,
    ];
  }

  /** Trims what is due. A refused trim is tried again at the next look. */
  async look(): Promise<void> {
    if (this.isLooking || !this.parts.view.canTrim) return;
    this.isLooking = true;
    try {
      await this.trimTo(await this.firstYoung());
    } catch (error) {
      // The reader has reported it, or the node stops.
      if (!(error instanceof StorageError)) throw error;
    } finally {
      this.isLooking = false;
    }
  }

  private async trimTo(young: number): Promise<void> {
    const { view, trim } = this.parts;
    const byFiles = this.firstByFiles(young);
    const before = Math.max(byFiles, young, view.fullNodes.length > 0 ? this.firstBySize() : 1);
    this.hasFreedFile ||= byFiles > view.first;
    const purge = this.isPurgeDue(before);
    const result = before > view.first || purge ? await trim(before, { isUnrecorded: true, purge }) : null;
    this.refusal = result === null ? null : refusalIn(result);
    if (result !== null && result.outcome !== 'done') return;
    if (purge) [this.purged, this.purgeAt] = [before, null];
    this.recordIfDue(before);
  }

  private isPurgeDue(before: number): boolean {
    const { ageMs } = this.parts.bounds;
    const now = performance.now();
    if (ageMs === null || before <= this.purged) this.purgeAt = null;
    else this.purgeAt ??= now + Math.min(ageMs / PURGE_SHARE, PURGE_MS_MAX);
    return this.purgeAt !== null && now >= this.purgeAt;
  }

  /** Its commit is not awaited: without a quorum, entries go on expiring. */
  private recordIfDue(before: number): void {
    const { view, trim, bounds } = this.parts;
    const { outline, commit, fullNodes } = view;
    const unrecorded = before - outline.firstSeqAt(outline.lastIndex);
    const now = performance.now();
    const ids = bounds.ids ?? Number.POSITIVE_INFINITY;
    const expiredIds = Math.min(before, commit + 1 - ids) - outline.idsFromAt(outline.lastIndex);
    const isPressing = fullNodes.length > 0 || expiredIds >= Math.max(ids, EXPIRED_IDS_MIN);
    const isDue = now - this.recordedAt >= (isPressing ? RECORD_MS.first : this.recordMs);
    if (unrecorded < (this.hasFreedFile ? 1 : RECORD_ENTRIES) || !isDue) return;
    this.hasFreedFile = false;
    this.recordedAt = now;
    this.recordMs = Math.min(2 * this.recordMs, RECORD_MS.longest);
    void trim(before);
  }

  /** Seq of the first entry to keep if only whole files go. */
  private firstByFiles(young: number): number {
    const { bounds, view } = this.parts;
    let before = view.first;
    for (const { next, bytesAfter } of this.candidates) {
      const isBeyondEntries = bounds.entries !== null && view.head - next + 1 >= bounds.entries;
      const isBeyondBytes = bounds.bytes !== null && bytesAfter >= bounds.bytes;
      if (isBeyondEntries || isBeyondBytes || next <= young) before = Math.max(before, next);
    }
    return before;
  }

  /** Seq of the first entry that RETENTION_ENTRIES and RETENTION_BYTES keep, wherever files end. */
  private firstBySize(): number {
    const { bounds, view, store } = this.parts;
    const byEntries = bounds.entries === null ? 0 : view.head - bounds.entries;
    const byBytes = bounds.bytes === null ? 0 : view.outline.seqAt(store.indexKeeping(bounds.bytes));
    return Math.min(Math.max(byEntries, byBytes), view.commit) + 1;
  }

  /** Seq of the first entry that RETENTION_AGE keeps. */
  private async firstYoung(): Promise<number> {
    const { view, trace } = this.parts;
    if (this.expiry === null) return view.first;
    const { young, warnings, isDamaged = false } = await this.expiry.judge(this.candidates.map(({ next }) => next - 1));
    const reason = warnings.join('; ');
    if (reason !== this.reported.join('; ')) {
      if (reason === '') trace('info', 'retention.clocks-ok', {});
      else trace('warn', 'retention.clock-fault', { reason });
    }
    this.reported = warnings;
    this.damaged = isDamaged ? young : null;
    return young;
  }

  /** The seqs with which the log could begin so that a file is freed, ascending. */
  private get candidates(): readonly { readonly next: number; readonly bytesAfter: number }[] {
    const { store, view } = this.parts;
    return store.dropPoints
      .map(({ index, bytesAfter }) => ({ next: view.outline.seqAt(index) + 1, bytesAfter }))
      .filter(({ next }) => next <= view.commit + 1);
  }
}

function refusalIn(trim: Trim): string | null {
  if (trim.outcome === 'not-known')
    return `retention is blocked by ${trim.nodes.join(', ')}, which cannot follow a trimmed log (LOG_STORE=memory, or an older release)`;
  if (trim.outcome === 'not-published') return 'retention waits for the committed stream, which lacks the entries';
  return trim.outcome === 'without-quorum' ? 'retention is blocked by QUORUM_APPEND=false' : null;
}
