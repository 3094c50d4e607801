/**
 * Tracks the promotion of members to voters during one leadership: which members have caught up, which are
 * learners, and which nodes still have no vote in the committed configuration.
 */
import type { OutlineView } from '#protocol/log/outline';
import type { Voter } from '#protocol/record';
import { includesVoter } from '#protocol/voters';
import type { MemberTable } from './member-table';

interface PromotionParts {
  readonly self: Voter;
  readonly outline: OutlineView;
  readonly table: MemberTable;
}

export class Promotions {
  /** The members that may report ready without a vote. Only `updateLearners` changes the list. */
  learners: readonly Voter[] = [];
  readonly target: CatchUpTarget;

  constructor(
    private readonly parts: PromotionParts,
    heartbeatIntervalMs: number,
  ) {
    this.target = new CatchUpTarget(heartbeatIntervalMs);
  }

  /**
   * Returns the member's store if the member is up and has caught up, and null otherwise. A member has caught
   * up if its log reaches both a recent commit index (`target`) and the newest configuration. It never has to
   * hold records above `commitIndex`.
   */
  caughtUpStore(node: string, commitIndex: number): string | null {
    const { table, outline } = this.parts;
    const store = table.tracker.storeOf(node);
    // The store is '' if this master has never heard the member.
    if (store === '' || !table.isAlive(node)) return null;
    const needed = Math.min(commitIndex, Math.max(this.target.index, outline.newestConfiguration().index));
    return table.tracker.indexOf({ node, store }) >= needed ? store : null;
  }

  /**
   * Recomputes the learners.
   * @returns true if a member's readiness has changed: it became a learner, or was dropped before it got a
   * vote
   */
  updateLearners(commitIndex: number): boolean {
    const former = this.learners;
    this.learners = nextLearners(this.progress(commitIndex), former);
    const ready = [...this.learners, ...this.parts.outline.committedVoters(commitIndex)];
    const isRevoked = former.some((learner) => !includesVoter(ready, learner));
    return isRevoked || this.learners.some((learner) => !includesVoter(former, learner));
  }

  /**
   * Returns the nodes, including this one, whose current store has no vote in the committed configuration.
   */
  withoutVote(commitIndex: number): readonly string[] {
    const { self, outline } = this.parts;
    const members = this.progress(commitIndex).flatMap(({ node, isVoter }) => (isVoter ? [] : [node]));
    return includesVoter(outline.committedVoters(commitIndex), self) ? members : [self.node, ...members];
  }

  /** Returns whether some member is down, or is neither a voter nor a learner. */
  hasUnreadyMember(commitIndex: number): boolean {
    return hasUnreadyMember(this.progress(commitIndex), this.learners);
  }

  private progress(commitIndex: number): readonly MemberProgress[] {
    const { table, outline } = this.parts;
    const voters = outline.committedVoters(commitIndex);
    return table.tracker.members.map((node) => {
      const store = table.tracker.storeOf(node);
      // A member does not *agree* if its log differs from the master's or was rolled back. Its acks do not
      // count then.
      const isUp = table.isAlive(node) && table.agrees(node);
      const isCaughtUp = this.caughtUpStore(node, commitIndex) !== null;
      // Until a member has reported its store, it is assumed to have the store with the vote.
      const isVoter = voters.some((voter) => voter.node === node && (store === '' || voter.store === store));
      return { node, store, isUp, isCaughtUp, isVoter };
    });
  }
}

/**
 * Tracks the index that a member must hold to count as caught up, so that it can become a voter (Raft thesis
 * §4.2.1).
 *
 * The target is the commit index of one to two intervals ago. The current commit index would not work: under
 * steady load, a member without a vote always trails it, and would never be promoted.
 *
 * Each leadership has a target of its own. Times are milliseconds.
 */
class CatchUpTarget {
  private older = Number.POSITIVE_INFINITY;
  private newer = Number.POSITIVE_INFINITY;
  private dueAt = 0;

  constructor(private readonly intervalMs: number) {}

  /** The target index. It is infinite until the second sample has been taken. */
  get index(): number {
    return this.older;
  }

  /** Samples the commit index, at most once per interval. */
  sample(now: number, commitIndex: number): void {
    if (now < this.dueAt) return;
    this.dueAt = now + this.intervalMs;
    this.older = this.newer;
    this.newer = commitIndex;
  }
}

/** A member with its current store. */
interface MemberProgress extends Voter {
  /** The member is alive, and its log agrees with the master's. */
  readonly isUp: boolean;
  readonly isCaughtUp: boolean;
  /** The member is a voter of the committed configuration. */
  readonly isVoter: boolean;
}

/** Returns whether some member is down, or is neither a voter nor a learner. */
function hasUnreadyMember(members: readonly MemberProgress[], learners: readonly Voter[]): boolean {
  return members.some((member) => !member.isUp || !(member.isVoter || includesVoter(learners, member)));
}

/**
 * Decides which members are *learners*: members that may report ready although they have no vote yet.
 *
 * A node is normally ready only as a voter of a committed configuration, so that a log whose nodes are all
 * ready survives the loss of one node. But the master avoids an even number of voters while more members are
 * to come (configuration-change.ts). In a log of three nodes, the second node may thus get no vote until the
 * third has caught up.
 *
 * A member that has caught up and waits like this becomes a learner, but only if some other member remains
 * unready. The last member to catch up therefore has to wait for its vote. So the nodes do not all look ready
 * too early, in whatever order they are probed.
 *
 * The result is the new list. A learner that has become a voter stays on the list until it has caught
 * up with the configuration that promoted it, so that its readiness does not flap.
 */
function nextLearners(members: readonly MemberProgress[], learners: readonly Voter[]): readonly Voter[] {
  const isFullyPromoted = (each: MemberProgress): boolean => each.isVoter && each.isCaughtUp;
  const kept = members.filter((each) => includesVoter(learners, each) && each.isUp && !isFullyPromoted(each));
  // If no member is unready, only a learner's own lag can delay its promotion. A lagging learner is then
  // taken off the list.
  const next = hasUnreadyMember(members, kept) ? kept : kept.filter((each) => each.isVoter || each.isCaughtUp);
  for (const member of members) {
    const isWaiting = member.isUp && member.isCaughtUp && !member.isVoter && !next.includes(member);
    if (isWaiting && hasUnreadyMember(members, [...next, member])) next.push(member);
  }
  return next.map(({ node, store }) => ({ node, store }));
}
