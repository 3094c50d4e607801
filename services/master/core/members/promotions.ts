/**
 * Tracks the promotion of members to voters during one leadership: which members have caught up, which are
 * learners (learners.ts), and which nodes still have no vote in the committed configuration.
 */
import type { OutlineView } from '#protocol/log/outline';
import type { Voter } from '#protocol/record';
import { includesVoter } from '#protocol/voters';
import { CatchUpTarget } from './catch-up-target';
import { hasUnreadyMember, type MemberProgress, nextLearners } from './learners';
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
