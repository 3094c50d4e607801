/**
 * Tracks the members on their way to a vote during one leadership: which have caught up, which are learners,
 * and whether all nodes are voters of a committed configuration.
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

/** `learners` changes by the methods only. */
export class Promotions {
  learners: readonly Voter[] = [];
  readonly target: CatchUpTarget;

  constructor(
    private readonly parts: PromotionParts,
    heartbeatIntervalMs: number,
  ) {
    this.target = new CatchUpTarget(heartbeatIntervalMs);
  }

  /** The member's store if it is up, and holds the committed configuration and the target; else null. */
  caughtUpStore(node: string, commitIndex: number): string | null {
    const { table, outline } = this.parts;
    const store = table.tracker.storeOf(node);
    if (store === '' || !table.isAlive(node)) return null;
    const needed = Math.min(commitIndex, Math.max(this.target.index, outline.newestConfiguration().index));
    return table.tracker.indexOf({ node, store }) >= needed ? store : null;
  }

  /** @returns true when a member's readiness changes: a learner is new, or dropped without a vote */
  updateLearners(commitIndex: number): boolean {
    const former = this.learners;
    this.learners = nextLearners(this.progress(commitIndex), former);
    const ready = [...this.learners, ...this.parts.outline.committedVoters(commitIndex)];
    const isRevoked = former.some((learner) => !includesVoter(ready, learner));
    return isRevoked || this.learners.some((learner) => !includesVoter(former, learner));
  }

  /** The nodes, this one included, whose present store has no vote in the committed configuration. */
  withoutVote(commitIndex: number): readonly string[] {
    const { self, outline } = this.parts;
    const members = this.progress(commitIndex).flatMap(({ node, isVoter }) => (isVoter ? [] : [node]));
    return includesVoter(outline.committedVoters(commitIndex), self) ? members : [self.node, ...members];
  }

  /** Is some member known not to report ready? */
  hasUnreadyMember(commitIndex: number): boolean {
    return hasUnreadyMember(this.progress(commitIndex), this.learners);
  }

  private progress(commitIndex: number): readonly MemberProgress[] {
    const { table, outline } = this.parts;
    const voters = outline.committedVoters(commitIndex);
    return table.tracker.members.map((node) => {
      const store = table.tracker.storeOf(node);
      const isUp = table.isAlive(node) && table.agrees(node);
      const isCaughtUp = this.caughtUpStore(node, commitIndex) !== null;
      // Until a member has named its store, it is taken to have the one with the vote.
      const isVoter = voters.some((voter) => voter.node === node && (store === '' || voter.store === store));
      return { node, store, isUp, isCaughtUp, isVoter };
    });
  }
}
