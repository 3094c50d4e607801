/**
 * Decides whether a master may bootstrap a log, that is, write its first records. If two logs are
 * bootstrapped under one name, the entries that were acknowledged in the first look lost. So a master with an
 * empty store bootstraps a log only if it has evidence that none exists. Its caller is campaign.ts.
 *
 * A log leaves traces in two places: its records on the nodes' disks, and its entries exchange at the broker,
 * which only a leader declares. A broker without that exchange is *fresh*. The rules are:
 *
 * - In every mode, a node that holds a log prevents the bootstrap, even if it is not a member. Such a node
 *   names its log in every message, and connected nodes get time to answer first. Once such a node was heard,
 *   a fresh broker is no longer evidence.
 * - `auto`: the broker must be fresh. It may be fresh because it lost its data, so enough secondaries to form
 *   a majority with this master must also have answered the vote request as blank.
 * - `auto`, in memory: such a log ends when all of its nodes have restarted. So the broker need not be fresh
 *   if this master and every secondary are in memory, and every secondary has answered as blank. If the
 *   settings name no secondary, no other node can have had the log.
 * - `new`: an operator states that there is no log. The master first listens until it must have heard every
 *   node that is up. `rlog force --new` follows the same rule.
 * - `never` (a log id in `LOG_ID`, or a standby): the master bootstraps no log by itself.
 *
 * `auto` can still bootstrap a second log by mistake if three things happen at once: this master's disk is
 * lost, the broker's data is lost, and enough blank nodes answer while the nodes with the log are away. Those
 * blank nodes have lost the log too, or never received it because the log is still being set up (`young` in
 * `/health`). A log id in `LOG_ID` excludes this case.
 *
 * A crash during a bootstrap is harmless, because the exchange is declared only once the first configuration
 * is durable. The restarted master therefore finds either a fresh broker or a log of its own.
 *
 * A log exists once it has a configuration (a `members` record). If the first write was torn after its first
 * record, the log is bootstrapped again under the id in that record. Only the store that the record names may
 * do so. Otherwise a node that has fetched only the first records of a log would bootstrap it a second time.
 */
import type { Voter } from '#protocol/record';
import { sameVoter } from '#protocol/voters';
import { majority, nodeCount } from '#protocol/write-concern';

/** The setting that selects one of the rules at the top of this file. */
export type BootstrapMode = 'auto' | 'new' | 'never';

/** The facts that a node reports in its answer to the vote request, whether it grants the vote or not. */
export interface VoterAnswer {
  /** The node holds a log, or has followed one. */
  readonly holdsLog: boolean;
  readonly inMemory: boolean;
}

/** The facts that decide whether a log may be bootstrapped. */
export interface BootstrapFacts {
  readonly mode: BootstrapMode;
  /**
   * This node has no log that a bootstrap would replace. Its log has no configuration, and it either belongs
   * to no log or holds only its own torn first write.
   */
  readonly hasNoLog: boolean;
  /** This node's store is in memory, and ends with the process. */
  readonly inMemory: boolean;
  /** The broker has no entries exchange, and no node has reported a log to this master while it was blank. */
  readonly freshBroker: boolean;
  /** The other members that the settings name. */
  readonly secondaries: readonly string[];
  /** The answers of the nodes that have adopted the epoch of this vote request, by node. */
  readonly answered: ReadonlyMap<string, VoterAnswer>;
  /** Some node, whether a member or not, has recently reported a log other than this master's. */
  readonly someoneHoldsALog: boolean;
  /** This node has listened long enough to have heard every node that is up. */
  readonly hasListened: boolean;
  /**
   * Connected nodes have had time to answer the vote request. Without this wait, the first blank answers
   * could decide before a node with a log has answered.
   */
  readonly hadTimeForAnswers: boolean;
  /** An operator has ordered a new log with `rlog force --new`. */
  readonly isForced: boolean;
  /** False with QUORUM_APPEND=false, where one node is enough. */
  readonly needsVotes: boolean;
}

export function mayBootstrap(facts: BootstrapFacts): boolean {
  const { mode, hasNoLog, inMemory, freshBroker, secondaries, someoneHoldsALog, hasListened, isForced } = facts;
  if (!hasNoLog || someoneHoldsALog) return false;
  if (isForced || mode === 'new') return hasListened;
  // If the settings name no secondary, there is no answer to wait for.
  if (mode === 'never' || (secondaries.length > 0 && !facts.hadTimeForAnswers)) return false;
  if (freshBroker) return blankSecondaries(facts).length >= blanksNeeded(facts);
  const blank = blankSecondaries(facts);
  return inMemory && blank.length === secondaries.length && blank.every((node) => facts.answered.get(node)?.inMemory);
}

/**
 * Returns whether this store began a bootstrap that it did not finish. The caller has checked that the log
 * has no configuration.
 * @param bootstrapVoter the store that the log's first record names, or null if there is no such record
 */
export function isTornBootstrap(bootstrapVoter: Voter | null, self: Voter): boolean {
  return bootstrapVoter !== null && sameVoter(bootstrapVoter, self);
}

/**
 * Returns how many blank secondaries must answer before a log is bootstrapped on a fresh broker: enough to
 * form a majority with this node, or 0 if no votes are needed.
 */
export function blanksNeeded({ secondaries, needsVotes }: Pick<BootstrapFacts, 'secondaries' | 'needsVotes'>): number {
  return needsVotes ? majority(nodeCount(secondaries.length)) - 1 : 0;
}

function blankSecondaries({ secondaries, answered }: BootstrapFacts): readonly string[] {
  return secondaries.filter((node) => answered.get(node)?.holdsLog === false);
}
