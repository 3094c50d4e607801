/**
 * Decides which members may report ready without a vote (Raft: learners).
 *
 * A node is normally ready only as a voter of a committed configuration, so that a log whose nodes
 * are all ready survives the loss of one. But a promotion may have to wait for another member,
 * because a configuration does not rest at an even number of voters. A caught-up member is then
 * named a learner, provided that some other member remains unready. The last member to catch up is
 * therefore ready only as a voter, in whatever order the nodes are probed.
 */
import type { Voter } from '#protocol/record';
import { includesVoter } from '#protocol/voters';

/** A member with its present store. */
export interface MemberProgress extends Voter {
  /** It is alive, and its log agrees with the master's. */
  readonly isUp: boolean;
  readonly isCaughtUp: boolean;
  /** It is a voter of the committed configuration. */
  readonly isVoter: boolean;
}

/** Is some member absent, or neither a voter nor a learner? */
export function hasUnreadyMember(members: readonly MemberProgress[], learners: readonly Voter[]): boolean {
  return members.some((member) => !member.isUp || !(member.isVoter || includesVoter(learners, member)));
}

/**
 * The learners from now on. A promoted learner stays one until it has caught up with its promotion,
 * so that its readiness does not flap.
 */
export function nextLearners(members: readonly MemberProgress[], learners: readonly Voter[]): readonly Voter[] {
  const kept = members.filter(
    (each) => includesVoter(learners, each) && each.isUp && !(each.isVoter && each.isCaughtUp),
  );
  // A lagging learner that waits for no other member delays its own promotion.
  const next = hasUnreadyMember(members, kept) ? kept : kept.filter((each) => each.isVoter || each.isCaughtUp);
  for (const member of members) {
    const isWaiting = member.isUp && member.isCaughtUp && !member.isVoter && !next.includes(member);
    if (isWaiting && hasUnreadyMember(members, [...next, member])) next.push(member);
  }
  return next.map(({ node, store }) => ({ node, store }));
}
