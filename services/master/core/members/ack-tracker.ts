/**
 * Tracks for each member the index up to which it holds the current leader's log (Raft's matchIndex). Commits
 * and write concerns are decided from these positions. Acks are cumulative, so a lost or repeated ack does no
 * harm.
 *
 * A position belongs to a store, not to a node name, because a node with a wiped disk no longer holds what it
 * acknowledged. A member that joins with a different store starts at 0, and acks from its former store are
 * ignored. So one member never counts twice for a write concern.
 *
 * The design follows the tracker of etcd-io/raft and the commitment of hashicorp/raft.
 */
import type { Voter } from '#protocol/record';

/** The highest ack of a store. */
export interface HighestAck {
  readonly index: number;
  /** The broker session that sent the ack. It is undefined if there is no ack, or if it named no session. */
  readonly session?: string | undefined;
}

interface Position extends HighestAck {
  /** The id of the member's store, or '' until the member has been heard. */
  readonly store: string;
  /**
   * The end of the last complete unit (atomic append) that the member holds. Commits and write concerns use
   * this index.
   */
  readonly index: number;
  /** The index of the member's last durable record, which may lie inside a unit. */
  readonly received: number;
  /** The seq of the last entry at or before `index`, as the member reported it. */
  readonly applied: number;
}

const NOTHING: Position = { store: '', index: 0, received: 0, applied: 0 };

/** The positions of the members. An index or seq of 0 means that nothing has been acknowledged yet. */
export class AckTracker {
  private readonly positions = new Map<string, Position>();

  /** Sets the members. The positions of members that stay are kept. */
  setMembers(members: readonly string[]): void {
    for (const node of [...this.positions.keys()]) {
      if (!members.includes(node)) this.positions.delete(node);
    }
    for (const node of members) {
      if (!this.positions.has(node)) this.positions.set(node, NOTHING);
    }
  }

  /** Resets every position to 0 for a new leadership. The store ids are kept. */
  reset(): void {
    for (const [node, { store }] of this.positions) this.positions.set(node, { ...NOTHING, store });
  }

  /**
   * Records the member's current store, and resets its position if the store has changed.
   * @returns true if the store replaces a different one that was known before
   */
  recordJoin({ node, store }: Voter): boolean {
    const known = this.positions.get(node);
    if (known === undefined || known.store === store) return false;
    this.positions.set(node, { ...NOTHING, store });
    return known.store !== '';
  }

  /** Resets the member's position to 0, because its earlier acks no longer describe a copy of this log. */
  forget(node: string): void {
    const known = this.positions.get(node);
    if (known !== undefined) this.positions.set(node, { ...NOTHING, store: known.store });
  }

  /**
   * Records an ack.
   * @param wholeIndex The acknowledged index, without an incomplete unit at the end.
   * @returns false if the position has not moved: the node is not a member, the ack is not from the member's
   * newest store, or its index is not above the known one
   */
  recordAck(
    { node, store, index, applied, session }: Voter & HighestAck & { applied: number },
    wholeIndex: number = index,
  ): boolean {
    const known = this.positions.get(node);
    if (known === undefined || (known.store !== '' && known.store !== store)) return false;
    if (index <= known.received) {
      if (known.store === '') this.positions.set(node, { ...known, store });
      return false;
    }
    this.positions.set(node, { store, index: wholeIndex, received: index, applied, session });
    return true;
  }

  get members(): readonly string[] {
    return [...this.positions.keys()];
  }

  /** Returns the id of the member's newest store, or '' if the member has never been heard. */
  storeOf(node: string): string {
    return this.positions.get(node)?.store ?? '';
  }

  /**
   * Returns the end of the complete units that this store holds, or 0 if it is not the node's newest store.
   */
  indexOf(voter: Voter): number {
    return this.highestAckOf(voter).index;
  }

  /** Returns the index of `indexOf`, together with the session that has acknowledged it. */
  highestAckOf({ node, store }: Voter): HighestAck {
    const known = this.positions.get(node);
    return known !== undefined && known.store === store ? known : NOTHING;
  }

  /**
   * Returns the last durable index of this store, even inside a unit, or 0 if it is not the node's newest
   * store.
   */
  receivedBy({ node, store }: Voter): number {
    const known = this.positions.get(node);
    return known !== undefined && known.store === store ? known.received : 0;
  }

  /** Returns the seq up to which the member is known to hold the log. */
  appliedOf(node: string): number {
    return this.positions.get(node)?.applied ?? 0;
  }

  /** Returns the members that hold the record at `index`, in the order in which they became members. */
  holdersOf(index: number): string[] {
    const holders: string[] = [];
    for (const [node, position] of this.positions) {
      if (position.index >= index) holders.push(node);
    }
    return holders;
  }

  /** Returns the members' indexes, highest first. At least k members hold the record at the k-th index. */
  descendingIndexes(): number[] {
    return [...this.positions.values()].map(({ index }) => index).sort((a, b) => b - a);
  }

  toString(): string {
    return [...this.positions].map(([node, { index }]) => `${node}:${index}`).join(' ');
  }
}
