/**
 * Decides when a node asks its store to *drop* trimmed records, which deletes them from the disk. A trim
 * itself only hides them. Dropping early has a cost: a lagging node that still needs the records must then
 * take a snapshot.
 *
 * - Normally the store drops only whole files, once no node that fetches from this one needs them.
 * - If the disk has no free space, the store drops every trimmed record at once.
 * - A *purge* drops exactly the records below a seq. An operator's purge is recorded in the log, and happens
 *   at once. A purge for RETENTION_AGE is only announced by the master, and waits a limited time for lagging
 *   nodes.
 */
import type { OutlineView } from './outline';

/** The longest time that an announced purge waits for a node that still needs the records. */
const PURGE_WAIT_MS = 10 * 60_000;

/** Asks the driver to drop the records up to `index` (`LogStore.dropUpTo`), and then to report `dropped`. */
export interface DropEffect {
  readonly do: 'drop';
  readonly index: number;
  /** The store must drop every record up to `index`, not only whole files. */
  readonly isExact?: true;
  /** The drop begins at once. Other drops first wait a limited time for a running backup to finish. */
  readonly isUrgent?: true;
}

/**
 * Reports that the store has dropped the records up to `baseIndex`. After an exact drop, `exactIndex` is the
 * `index` that was requested.
 */
export interface Dropped {
  readonly type: 'dropped';
  readonly baseIndex: number;
  readonly exactIndex?: number;
}

export interface DropParams {
  readonly now: number;
  readonly hasSpace: boolean;
  /**
   * Whether every node that fetches from this one holds the record at `index`. A node that lacks a dropped
   * record needs a snapshot.
   */
  readonly isHeld: (index: number) => boolean;
}

/**
 * The bounds of what a node may drop: only entries below the seq `first`, and only up to the saved commit
 * index.
 */
interface Droppable {
  readonly first: number;
  readonly savedCommit: number;
}

/** Tracks the drops of one store for as long as the store is open. */
export class Drops {
  /**
   * No entry below this seq is left in the store's folder. It starts at 1, so the purge is repeated each time
   * the store is opened.
   */
  purgedSeq = 1;
  /** The highest seq below which a master has announced a purge. */
  private announcedSeq = 1;
  /** The highest index up to which a drop was requested. */
  private askedIndex: number;
  /** The seq below which an exact drop was requested. */
  private exactSeq = 1;
  /** The seq below which an urgent drop was requested. */
  private urgentSeq = 1;
  /** The time at which an announced purge began to wait, or null if none waits. */
  private waitingSince: number | null = null;

  constructor(
    private readonly outline: OutlineView,
    baseIndex: number,
  ) {
    this.askedIndex = baseIndex;
  }

  learnPurge(seq = 1): void {
    this.announcedSeq = Math.max(this.announcedSeq, seq);
  }

  /** Returns the seq below which entries are to be purged, by a trim record or by an announcement. */
  purgeSeq({ first, savedCommit }: Droppable): number {
    return Math.min(Math.max(this.outline.purgeAt(savedCommit), this.announcedSeq), first);
  }

  /** Returns the drop that is due and notes it as requested. Returns null if no drop is due. */
  next(droppable: Droppable, params: DropParams): DropEffect | null {
    const { first, savedCommit } = droppable;
    if (first === 1) return null;
    const index = this.indexBefore(first, savedCommit);
    if (!params.hasSpace) return first > this.urgentSeq ? this.askExactly(index, { isUrgent: true }) : null;
    const purge = this.nextPurge(droppable, params);
    if (purge !== null) return purge;
    if (index <= this.askedIndex || !params.isHeld(index)) return null;
    this.askedIndex = index;
    return { do: 'drop', index };
  }

  recordDropped({ exactIndex = 0 }: Dropped): void {
    this.purgedSeq = Math.max(this.purgedSeq, this.outline.seqAt(exactIndex) + 1);
  }

  private nextPurge(droppable: Droppable, { now, isHeld }: DropParams): DropEffect | null {
    const { first, savedCommit } = droppable;
    const recordedSeq = Math.min(this.outline.purgeAt(savedCommit), first);
    if (recordedSeq > this.urgentSeq)
      return this.askExactly(this.indexBefore(recordedSeq, savedCommit), { isUrgent: true });
    const seq = this.purgeSeq(droppable);
    if (seq <= this.exactSeq) return null;
    const index = this.indexBefore(seq, savedCommit);
    this.waitingSince ??= now;
    const isDue = isHeld(index) || now - this.waitingSince >= PURGE_WAIT_MS;
    return isDue ? this.askExactly(index, { isUrgent: false }) : null;
  }

  private askExactly(index: number, { isUrgent }: { readonly isUrgent: boolean }): DropEffect {
    const seq = this.outline.seqAt(index) + 1;
    this.askedIndex = Math.max(this.askedIndex, index);
    this.exactSeq = Math.max(this.exactSeq, seq);
    if (isUrgent) this.urgentSeq = seq;
    this.waitingSince = null;
    return { do: 'drop', index, isExact: true, ...(isUrgent && { isUrgent }) };
  }

  /**
   * Returns the index of the record just before the entry `seq`, but at most `savedCommit`. A drop up to
   * there includes the control records that precede that entry.
   */
  private indexBefore(seq: number, savedCommit: number): number {
    return Math.min((this.outline.indexOf(seq) ?? Number.POSITIVE_INFINITY) - 1, savedCommit);
  }
}
