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
 */
import type { Voter } from '#protocol/record';
import { includesVoter } from '#protocol/voters';

/** A member with its current store. */
export interface MemberProgress extends Voter {
  /** The member is alive, and its log agrees with the master's. */
  readonly isUp: boolean;
  readonly isCaughtUp: boolean;
  /** The member is a voter of the committed configuration. */
  readonly isVoter: boolean;
}

/** Returns whether some member is down, or is neither a voter nor a learner. */
export function hasUnreadyMember(members: readonly MemberProgress[], learners: readonly Voter[]): boolean {
  return members.some((member) => !member.isUp || !(member.isVoter || includesVoter(learners, member)));
}

/**
 * Returns the new list of learners. A learner that has become a voter stays on the list until it has caught
 * up with the configuration that promoted it, so that its readiness does not flap.
 */
export function nextLearners(members: readonly MemberProgress[], learners: readonly Voter[]): readonly Voter[] {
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
