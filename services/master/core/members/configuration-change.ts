/**
 * Computes the next membership change on the way to the wanted configuration, in which every member is a
 * voter with its current store. The leader appends the result as a record (phases/conf-changes.ts).
 *
 * These are Raft's single-server changes (thesis §4.1). If two configurations differ by one voter, any two of
 * their majorities overlap, so a change is safe once the previous one is committed. A sole voter may add
 * several voters at once (`isOnlyVoter`). There are four further rules:
 *
 * - A lost store, such as a wiped disk, is replaced once the node's new store has caught up. That takes two
 *   changes: one removes the old store, and the next adds the new one.
 * - A former master that is now a standby is removed from the voters too, but the lost stores go first. A
 *   lost store never votes again, whereas the standby can still take over.
 * - An elected standby replaces the old master among the voters within milliseconds. If a secondary loses its
 *   disk in that moment, the log may need a force.
 * - A voter is removed only if the remaining live voters can commit the change. A configuration takes effect
 *   as soon as it is appended, so the log would otherwise stop. The removed node might then be the only one
 *   that still has the former configuration.
 * - The voters do not stay at an even number while more members are to come. Two voters tolerate no more
 *   failures than one, and the log stops if either of them fails.
 */
import { type MembersControl, REMOVED_MAX, type Voter } from '#protocol/record';
import { includesVoter, isMajority, sameVoter } from '#protocol/voters';
import { nodeCount } from '#protocol/write-concern';

/** The configuration that the steps lead to. */
export interface WantedConfiguration {
  /** This master, which is always a voter of the wanted configuration. */
  readonly self: Voter;
  readonly members: readonly string[];
  /**
   * The learners. They are promoted before other members, because they already report ready (promotions.ts).
   */
  readonly learners?: readonly Voter[];
  /** Returns the member's current store if the member is up and has caught up, and null otherwise. */
  caughtUp(node: string): string | null;
}

/**
 * Returns the next configuration, or null if no change is needed or possible now. Only the configuration that
 * an operator's force writes is marked as `forced`, so the result drops that mark.
 */
export function nextConfiguration(
  { forced: _, ...configuration }: MembersControl,
  wanted: WantedConfiguration,
): MembersControl | null {
  const liveWanted = liveStoresOf(wanted);
  const liveCurrentOrWanted = liveStoresOf({ ...wanted, members: [...configuration.members, ...wanted.members] });
  const canCommit = (voters: readonly Voter[]) =>
    isMajority(voters, (voter) => includesVoter(liveCurrentOrWanted, voter));
  const removed = configuration.members.find((node) => !wanted.members.includes(node));
  if (removed !== undefined) {
    const reduced = withoutMember(configuration, removed, wanted.self);
    if (canCommit(reduced.voters)) return reduced;
  }
  const added = wanted.members.filter((node) => !configuration.members.includes(node));
  if (added.length > 0) return withMembers(configuration, added);
  // A node gets a vote only after its former store has lost its own. Two stores of one node would raise the
  // majority, although only one of them can be up.
  const missing = liveWanted.filter((each) => !configuration.voters.some(({ node }) => node === each.node));
  const replaced = configuration.voters.filter((voter) => isReplaced(voter, liveWanted));
  for (const obsolete of [...replaced, ...configuration.voters.filter((voter) => isOutside(voter, wanted))]) {
    const voters = configuration.voters.filter((voter) => voter !== obsolete);
    if (canCommit(voters)) return { ...configuration, voters };
  }
  const voters = isOnlyVoter(configuration, wanted.self)
    ? votersToAddAtOnce(configuration, missing)
    : nextVoter(configuration, missing, wanted);
  return voters.length === 0 ? null : { ...configuration, voters: [...configuration.voters, ...voters] };
}

/**
 * Returns whether this node is the only voter, in which case it may add several voters at once.
 *
 * That is safe because this node is the only majority of the former configuration, and it already has the new
 * one. Adding one voter at a time would pass through two voters, and the log would stop for good if the
 * second one lost its store at that moment.
 */
function isOnlyVoter({ voters }: MembersControl, self: Voter): boolean {
  return voters.length === 1 && voters.some((voter) => sameVoter(voter, self));
}

/**
 * Returns the voters that a sole voter adds: all of `missing`, or all but the last to avoid an even number.
 */
function votersToAddAtOnce(configuration: MembersControl, missing: readonly Voter[]): readonly Voter[] {
  return wouldStayEven(configuration, missing.length) ? missing.slice(0, -1) : missing;
}

/** Returns the voter to add next, as a list of at most one. This master and the learners come first. */
function nextVoter(
  configuration: MembersControl,
  missing: readonly Voter[],
  wanted: WantedConfiguration,
): readonly Voter[] {
  if (missing.length === 1 && wouldStayEven(configuration, 1)) return [];
  const preferred = missing.filter((each) => includesVoter([wanted.self, ...(wanted.learners ?? [])], each));
  return [...preferred, ...missing].slice(0, 1);
}

/**
 * Removes a member together with its vote, which changes at most one voter. If the member is the last voter,
 * this step adds this node as a voter instead, because a configuration without voters has no majority.
 */
function withoutMember(configuration: MembersControl, node: string, self: Voter): MembersControl {
  const voters = configuration.voters.filter((voter) => voter.node !== node);
  if (voters.length === 0) return { ...configuration, voters: [...configuration.voters, self] };
  const removed = [...(configuration.removed ?? []).filter((each) => each !== node), node].slice(-REMOVED_MAX);
  return { ...configuration, members: configuration.members.filter((each) => each !== node), voters, removed };
}

/** Adds members without votes, and takes them off the list of removed nodes. */
function withMembers({ removed = [], ...configuration }: MembersControl, added: readonly string[]): MembersControl {
  const left = removed.filter((node) => !added.includes(node));
  const members = [...configuration.members, ...added];
  return left.length > 0 ? { ...configuration, members, removed: left } : { ...configuration, members };
}

/**
 * Returns whether the voter's store is lost, which is certain once its node has caught up with a different
 * store.
 */
function isReplaced(voter: Voter, liveWanted: readonly Voter[]): boolean {
  return liveWanted.some((each) => each.node === voter.node && !sameVoter(each, voter));
}

/** Returns whether the voter is neither this node nor a wanted member. A former master is such a voter. */
function isOutside({ node }: Voter, { self, members }: WantedConfiguration): boolean {
  return node !== self.node && !members.includes(node);
}

/**
 * Returns the stores that are fit to vote: this master's, and those of the members that are up and have
 * caught up.
 */
function liveStoresOf({ self, members, caughtUp }: WantedConfiguration): Voter[] {
  const stores = [self];
  for (const node of members) {
    const store = caughtUp(node);
    if (store !== null) stores.push({ node, store });
  }
  return stores;
}

/** Returns whether adding `more` voters gives an even number of voters while some node still has no vote. */
function wouldStayEven({ voters, members }: MembersControl, more: number): boolean {
  const size = voters.length + more;
  return size % 2 === 0 && size < nodeCount(members.length);
}
