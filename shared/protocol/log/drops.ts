/**
 * Decides when a node asks its store to drop trimmed records, and how thoroughly:
 *
 * - Ordinarily it drops whole files, once no node that fetches from it needs them.
 * - Without free space it drops every trimmed record, and waits for nobody.
 * - A *purge* drops exactly the records below a seq. One that is in the log, because an operator asked
 *   for it, waits for nobody. One that is only announced, for RETENTION_AGE, waits for a while.
 */
import type { OutlineView } from './outline';

/** For how long an announced purge waits for a node that still fetches the records. */
const PURGE_WAIT_MS = 10 * 60_000;

/** Drop the records up to `index`, as `LogStore.dropUpTo` does; then report `dropped`. */
export interface DropEffect {
  readonly do: 'drop';
  readonly index: number;
  readonly isExact?: true;
  /** It does not wait for backups. */
  readonly isUrgent?: true;
}

/** The store has dropped the records up to `baseIndex`. `exactIndex`: `index` of an exact drop. */
export interface Dropped {
  readonly type: 'dropped';
  readonly baseIndex: number;
  readonly exactIndex?: number;
}

export interface DropParams {
  readonly now: number;
  readonly hasSpace: boolean;
  /** Whether every node that fetches from this one holds the record; the others would need a snapshot. */
  readonly isHeld: (index: number) => boolean;
}

/** What a node may drop: the entries below the seq `first`, up to the saved commit index. */
interface Droppable {
  readonly first: number;
  readonly savedCommit: number;
}

/** The drops of one store, from one open to its close. */
export class Drops {
  /** No entry below this seq is in the store's folder. It starts at 1, so that each open repeats a purge. */
  purgedSeq = 1;
  /** The highest seq below which a master has announced a purge. */
  private announced = 1;
  private asked: number;
  /** Seqs below which an exact drop was asked for, and an urgent one. */
  private exactSeq = 1;
  private urgentSeq = 1;
  private waitingSince: number | null = null;

  constructor(
    private readonly outline: OutlineView,
    baseIndex: number,
  ) {
    this.asked = baseIndex;
  }

  learnPurge(seq = 1): void {
    this.announced = Math.max(this.announced, seq);
  }

  /** The seq below which entries are to be purged. */
  purgeSeq({ first, savedCommit }: Droppable): number {
    return Math.min(Math.max(this.outline.purgeAt(savedCommit), this.announced), first);
  }

  /** The drop that is due; null: none. */
  next(droppable: Droppable, params: DropParams): DropEffect | null {
    const { first, savedCommit } = droppable;
    if (first === 1) return null;
    const index = this.indexBefore(first, savedCommit);
    if (!params.hasSpace) return first > this.urgentSeq ? this.askExactly(index, true) : null;
    const purge = this.nextPurge(droppable, params);
    if (purge !== null || index <= this.asked || !params.isHeld(index)) return purge;
    this.asked = index;
    return { do: 'drop', index };
  }

  recordDropped({ exactIndex = 0 }: Dropped): void {
    this.purgedSeq = Math.max(this.purgedSeq, this.outline.seqAt(exactIndex) + 1);
  }

  private nextPurge(droppable: Droppable, { now, isHeld }: DropParams): DropEffect | null {
    const { first, savedCommit } = droppable;
    const ordered = Math.min(this.outline.purgeAt(savedCommit), first);
    if (ordered > this.urgentSeq) return this.askExactly(this.indexBefore(ordered, savedCommit), true);
    const seq = this.purgeSeq(droppable);
    if (seq <= this.exactSeq) return null;
    const index = this.indexBefore(seq, savedCommit);
    this.waitingSince ??= now;
    return isHeld(index) || now - this.waitingSince >= PURGE_WAIT_MS ? this.askExactly(index, false) : null;
  }

  private askExactly(index: number, isUrgent: boolean): DropEffect {
    const seq = this.outline.seqAt(index) + 1;
    this.asked = Math.max(this.asked, index);
    this.exactSeq = Math.max(this.exactSeq, seq);
    if (isUrgent) this.urgentSeq = seq;
    this.waitingSince = null;
    return { do: 'drop', index, isExact: true, ...(isUrgent && { isUrgent }) };
  }

  /** With the control records before the entry `seq`. */
  private indexBefore(seq: number, savedCommit: number): number {
    return Math.min((this.outline.indexOf(seq) ?? Number.POSITIVE_INFINITY) - 1, savedCommit);
  }
}
