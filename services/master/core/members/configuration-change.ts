/**
 * Computes the next configuration on the way to the wanted one, in which every member is a voter
 * with its present store.
 *
 * These are Raft's single-server changes (thesis §4.1). If two configurations differ by one voter,
 * any two of their majorities share a voter, so a step is safe once the one before is committed.
 * The first step away from a single voter may be larger (`isOnlyVoter`). Further rules:
 *
 * - Replace a lost store in two steps, remove and add, once the new store has caught up.
 * - Remove lost stores before a master that only stands by.
 * - Never remove a voter unless the live voters that remain can commit the change. Otherwise the
 *   removed node may be the only one that holds the former configuration.
 * - Do not stop at an even number of voters while more members are to come. Two of two is no safer
 *   than one, and stops when either stops.
 */
import { type MembersControl, REMOVED_MAX, type Voter } from '#protocol/record';
import { includesVoter, isMajority, sameVoter } from '#protocol/voters';
import { nodeCount } from '#protocol/write-concern';

/** The configuration that the steps lead to. */
export interface WantedConfiguration {
  /** This master, always a voter in the end. */
  readonly self: Voter;
  /** The wanted members. */
  readonly members: readonly string[];
  /** Promoted before other members, because they already report ready (learners.ts). */
  readonly learners?: readonly Voter[];
  /** The present store of a member that is up and caught up; null for any other. */
  caughtUp(node: string): string | null;
}

/**
 * Computes the next step. The step drops the mark of a forced configuration.
 * @returns null when no step is possible or needed now
 */
export function nextConfiguration(
  { forced: _, ...configuration }: MembersControl,
  wish: WantedConfiguration,
): MembersControl | null {
  const candidates = candidatesOf(wish);
  const live = candidatesOf({ ...wish, members: [...configuration.members, ...wish.members] });
  const canCommit = (voters: readonly Voter[]) => isMajority(voters, (voter) => includesVoter(live, voter));
  const removed = configuration.members.find((node) => !wish.members.includes(node));
  if (removed !== undefined) {
    const rest = withoutMember(configuration, removed, wish.self);
    if (canCommit(rest.voters)) return rest;
  }
  const added = wish.members.filter((node) => !configuration.members.includes(node));
  if (added.length > 0) return withMembers(configuration, added);
  // Two stores of one node would raise the majority, but only one of them can be up.
  const missing = candidates.filter((each) => !configuration.voters.some(({ node }) => node === each.node));
  const replaced = configuration.voters.filter((voter) => isReplaced(voter, candidates));
  for (const obsolete of [...replaced, ...configuration.voters.filter((voter) => isOutside(voter, wish))]) {
    const voters = configuration.voters.filter((voter) => voter !== obsolete);
    if (canCommit(voters)) return { ...configuration, voters };
  }
  const voters = isOnlyVoter(configuration, wish.self)
    ? withoutEvenRest(configuration, missing)
    : nextVoter(configuration, missing, wish);
  return voters.length === 0 ? null : { ...configuration, voters: [...configuration.voters, ...voters] };
}

/**
 * Is this node the only voter? Then it may add several voters at once. The only majority of the
 * former configuration is this node itself, which has the new one, so no two majorities can decide
 * independently. One voter at a time would pass through two of two, which stops for good if the
 * second one loses its store at that moment.
 */
function isOnlyVoter({ voters }: MembersControl, self: Voter): boolean {
  return voters.length === 1 && voters.some((voter) => sameVoter(voter, self));
}

function withoutEvenRest(configuration: MembersControl, missing: readonly Voter[]): readonly Voter[] {
  return restsAtEven(configuration, missing.length) ? missing.slice(0, -1) : missing;
}

function nextVoter(
  configuration: MembersControl,
  missing: readonly Voter[],
  wish: WantedConfiguration,
): readonly Voter[] {
  if (missing.length === 1 && restsAtEven(configuration, 1)) return [];
  const preferred = missing.filter((each) => includesVoter([wish.self, ...(wish.learners ?? [])], each));
  return [...preferred, ...missing].slice(0, 1);
}

/**
 * Removes a member together with its vote: still a difference of one voter. If it is the last
 * voter, the step first adds this node, because no voters have no majority.
 */
function withoutMember(configuration: MembersControl, node: string, self: Voter): MembersControl {
  const voters = configuration.voters.filter((voter) => voter.node !== node);
  if (voters.length === 0) return { ...configuration, voters: [...configuration.voters, self] };
  const removed = [...(configuration.removed ?? []).filter((each) => each !== node), node].slice(-REMOVED_MAX);
  return { ...configuration, members: configuration.members.filter((each) => each !== node), voters, removed };
}

/** Adds members; they are no longer among the removed nodes. */
function withMembers({ removed = [], ...configuration }: MembersControl, added: readonly string[]): MembersControl {
  const left = removed.filter((node) => !added.includes(node));
  const members = [...configuration.members, ...added];
  return left.length > 0 ? { ...configuration, members, removed: left } : { ...configuration, members };
}

/** Is the voter's store lost? It is if its node has caught up with another store. */
function isReplaced(voter: Voter, candidates: readonly Voter[]): boolean {
  return candidates.some((each) => each.node === voter.node && !sameVoter(each, voter));
}

/** Is the voter neither this node nor a wanted member, such as a former master? */
function isOutside({ node }: Voter, { self, members }: WantedConfiguration): boolean {
  return node !== self.node && !members.includes(node);
}

function candidatesOf({ self, members, caughtUp }: WantedConfiguration): Voter[] {
  const candidates = [self];
  for (const node of members) {
    const store = caughtUp(node);
    if (store !== null) candidates.push({ node, store });
  }
  return candidates;
}

/** Would so many more voters make an even number, with members still to come? */
function restsAtEven({ voters, members }: MembersControl, more: number): boolean {
  const size = voters.length + more;
  return size % 2 === 0 && size < nodeCount(members.length);
}
