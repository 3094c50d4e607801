/**
 * Trims the log by the settings: RETENTION_ENTRIES, RETENTION_BYTES and RETENTION_AGE say how much is
 * kept at least. It is an operator who looks once a minute; the core decides about each trim as about
 * any other.
 *
 * A trim is a record of the log for ever, so one is written only when it frees a file of this store.
 * The other stores have files of the same size, if not the same borders.
 */
import type { LogReader } from '#http/reading/log-reader';
import { type LogStore, StorageError } from '#storage/log-store';
import type { Trim } from '../core/events';
import type { MasterView } from '../core/view';
import { AgedEntries } from './aged-entries';
import type { VoterClocks } from './voter-clocks';

/** A busy log fills a file of 64 MiB in about this time. */
const LOOK_MS = 60_000;

/** What is kept of the log at least; null: everything. If several are set, the smallest part is. */
export interface RetentionBounds {
  readonly entries: number | null;
  /** Of this node's log, with what the store needs beside the entries. */
  readonly bytes: number | null;
  readonly ageMs: number | null;
  /** Entries whose ids are known, whether they are kept or not. A trim forgets the ids of older ones. */
  readonly ids: number | null;
}

interface RetentionParts {
  readonly node: string;
  readonly bounds: RetentionBounds;
  readonly store: Pick<LogStore, 'dropPoints'>;
  readonly reader: Pick<LogReader, 'read'>;
  readonly view: Pick<MasterView, 'phaseName' | 'first' | 'head' | 'commit' | 'outline'>;
  readonly clocks: VoterClocks;
  readonly trim: (before: number) => Promise<Trim>;
}

/** The retention of one master. */
export class Retention {
  private timer: NodeJS.Timeout | null = null;
  private isLooking = false;
  private readonly aged: AgedEntries;

  constructor(private readonly parts: RetentionParts) {
    this.aged = new AgedEntries(parts.reader);
  }

  start(): void {
    this.timer ??= setInterval(() => void this.look(), LOOK_MS);
  }

  stop(): void {
    if (this.timer !== null) clearInterval(this.timer);
    this.timer = null;
  }

  /** Why less is trimmed than the settings say, as sentences. */
  get warnings(): readonly string[] {
    const { stepMs } = this.parts.clocks;
    if (stepMs === null) return [];
    const step = `${Math.round(Math.abs(stepMs) / 1000)} s ${stepMs > 0 ? 'forward' : 'back'}`;
    return [
      `the clocks of a majority were set ${step}, so RETENTION_AGE trims nothing until they are corrected: if they are right now, restart this node`,
    ];
  }

  /** Trims, if that frees anything. A refused trim is tried again at the next look. */
  async look(): Promise<void> {
    if (this.isLooking || this.parts.view.phaseName !== 'reigning') return;
    this.isLooking = true;
    try {
      const young = await this.firstYoung();
      const before = this.due(young);
      if (before !== null) await this.parts.trim(before);
    } catch (error) {
      // The reader has reported it, or the node stops.
      if (!(error instanceof StorageError)) throw error;
    } finally {
      this.isLooking = false;
    }
  }

  /** Seq of the first entry to keep; null: nothing is to be trimmed now. */
  private due(young: number): number | null {
    const { bounds, view } = this.parts;
    let before = view.first;
    for (const { next, bytesAfter } of this.candidates) {
      const isBeyondEntries = bounds.entries !== null && view.head - next + 1 >= bounds.entries;
      const isBeyondBytes = bounds.bytes !== null && bytesAfter >= bounds.bytes;
      if (isBeyondEntries || isBeyondBytes || next <= young) before = Math.max(before, next);
    }
    return before > view.first ? before : null;
  }

  /** Seq of the first entry that RETENTION_AGE keeps, as far as that frees anything. */
  private async firstYoung(): Promise<number> {
    const { node, bounds, view, clocks } = this.parts;
    const { first, outline } = view;
    if (bounds.ageMs === null) return first;
    const now = performance.now();
    clocks.record(node, Date.now(), now);
    const time = clocks.time(outline.newestConfiguration().members?.voters ?? [], now);
    const last = this.candidates.at(-1);
    if (time === null || last === undefined) return first;
    const oldBefore = time - bounds.ageMs;
    const { restoredAt } = outline;
    if (restoredAt !== null && Date.parse(restoredAt) >= oldBefore) return first;
    return this.aged.endOf({ from: first, to: last.next - 1 }, oldBefore);
  }

  /** The seqs with which the log could begin so that a file is freed, ascending. */
  private get candidates(): readonly { readonly next: number; readonly bytesAfter: number }[] {
    const { store, view } = this.parts;
    return store.dropPoints
      .map(({ index, bytesAfter }) => ({ next: view.outline.seqAt(index) + 1, bytesAfter }))
      .filter(({ next }) => next <= view.commit + 1);
  }
}
