/**
 * Decides what an operator's force would do, and describes that as a *plan*. A force is the last resort when
 * a majority of the voters is lost for good (Kafka: unclean leader election). It begins a new configuration,
 * and with it a branch of the log, from the best log that is left. Entries that only the lost voters had are
 * lost. forced-recovery.ts gathers the facts and carries the plan out.
 *
 *     asked ──a majority is up, or no node holds a log──▶ refused
 *     asked ──▶ listening ──▶ fetching ──▶ ready (the force begins when the operator asks again)
 *
 * A force is never automatic. The master first listens for the longest time that a node that is up may be
 * silent. Then it fetches the best log that it has heard of, and only then begins.
 *
 * A plan has an id that names its outcome: the log that is kept and the voters that are abandoned. The id is
 * the same before and after the fetch, and on every node that hears the same nodes. An operator can send the
 * id of the approved plan with the request. The force is then refused if the outcome has changed since.
 *
 * `planNew` handles `rlog force --new`, which bootstraps a log where there is none and the ordinary bootstrap
 * is stuck. It is refused while a node that was heard holds a log.
 */
import { keptEntries } from '#protocol/entry';
import type { Identity } from '#protocol/identity';
import { logIdOf } from '#protocol/identity';
import { isAtLeastAsUpToDate, type LogEnd } from '#protocol/log/outline';
import type { ForeignNode } from './foreign-nodes';
import type { HeardLog } from './heard-logs';

/** The reason for which a force is refused. Clients see it as the name of the problem. */
export type ForceRefusal =
  'not-recovering' | 'standby' | 'nothing-to-force' | 'ambiguous' | 'log-exists' | 'plan-changed';

/** The facts that a force is decided by. */
export interface ForceFacts {
  /** The name of this node. */
  readonly self: string;
  /**
   * This master cannot go on without help: it is a candidate, a leader without a majority of the voters, or a
   * standby that has given up its campaign because of the node `contradictedBy`.
   */
  readonly isStuck: boolean;
  /** The node whose log is ahead but lacks entries that are committed here, or null if there is none. */
  readonly contradictedBy: string | null;
  /** Another process has the lock of this log. */
  readonly isLockedOut: boolean;
  /**
   * This master was elected. Its log has every committed entry, unless another master was elected
   * while the connection was lost.
   */
  readonly isLeader: boolean;
  /** This node has listened long enough to have heard every node that is up. */
  readonly hasListened: boolean;
  /** The broker blocks publishers, so no node can be heard. */
  readonly isBlocked: boolean;
  /**
   * The log that this node belongs to, or null if it knows of none. The node may not hold that log's records
   * yet, because it can learn the identity from LOG_ID or from other nodes.
   */
  readonly identity: Identity | null;
  /** The log that a force would continue, or null if neither this node nor a node that was heard has one. */
  readonly continued: Identity | null;
  /** The end of this node's log. `own.log` is the identity of its records, or null if it has none. */
  readonly own: LogEnd;
  /** The seq of the first entry that this node retains. It is above `ownSeq` if the node retains none. */
  readonly ownFirst: number;
  /** The seq of the last entry in this node's log, or 0 if there is none. */
  readonly ownSeq: number;
  /** This node's log has a configuration. */
  readonly hasConfiguration: boolean;
  readonly heard: readonly HeardLog[];
  /** The most up-to-date of the reported logs that this master could continue, or null if there is none. */
  readonly best: HeardLog | null;
  /** Several logs or branches could be continued, and only an operator can choose among them. */
  readonly isAmbiguous: boolean;
  /** Nodes that hold another log than this master. */
  readonly foreign: readonly ForeignNode[];
  /** The names of the voters that were not heard: nodes that are away, and former stores of other nodes. */
  readonly missing: readonly string[];
}

/**
 * The plan that a force would follow now. `detail` is a text for the operator, and `plan` is the plan's id.
 * `from` is the node whose log is continued, or null while that is unknown. `lastSeq` is the seq of the last
 * entry in that log, or 0 if it has none.
 */
export type ForcePlan =
  | { readonly state: 'refused'; readonly problem: ForceRefusal; readonly detail: string }
  | { readonly state: 'listening'; readonly detail: string; readonly from: null }
  | {
      readonly state: 'fetching';
      readonly plan: string;
      readonly detail: string;
      readonly from: string;
      readonly lastSeq: number;
    }
  | {
      readonly state: 'ready';
      readonly plan: string;
      readonly detail: string;
      readonly from: string;
      readonly lastSeq: number;
    };

/** Returns the plan for continuing the best reachable log without a majority. */
export function planForce(facts: ForceFacts): ForcePlan {
  const { isStuck, isLockedOut, isLeader, hasListened, own, ownSeq, heard, best, isAmbiguous } = facts;
  if (isLockedOut) return lockedOut(facts);
  if (!isStuck && !isLeader) return ELECTION_NOT_STARTED;
  if (!isStuck)
    return refuse(
      'not-recovering',
      'This master is not waiting for a majority of the voters, so there is nothing to force.',
    );
  if (facts.contradictedBy !== null)
    return refuse('ambiguous', `This master waits for ${contradiction(facts.contradictedBy)}.`);
  // A leader continues its own log. It has no log to choose or to fetch, so its plan is ready once it has
  // listened.
  if (isLeader && hasListened) return ready(facts);
  if (isAmbiguous)
    return refuse('ambiguous', `The reachable nodes hold several logs (${describe(heard)}). ${CHOOSE_A_LOG}`);
  if (hasListened && !holdsLog(facts))
    return refuse('nothing-to-force', `Neither this master nor a reachable node holds this log. ${startOver(facts)}`);
  if (!hasListened) return listening('the log', facts);
  if (best !== null && isAhead(best.end, own))
    return {
      state: 'fetching',
      plan: planId(best.end, facts),
      from: best.node,
      lastSeq: best.lastSeq,
      detail: `Still fetching from ${best.node}, which has the most up-to-date reachable log: entries up to ${best.lastSeq}; this master has entries up to ${ownSeq}. ${losses(best.end, facts)}`,
    };
  return ready(facts);
}

/** Returns the plan for bootstrapping a new log on an operator's order. */
export function planNew(facts: ForceFacts): ForcePlan {
  const { self, isStuck, isLockedOut, hasListened, hasConfiguration, identity, own, heard, foreign } = facts;
  // A node that reports this master's own identity is no holder. That matters only if this master has records
  // of that identity but no configuration, as after a torn first write. Otherwise the first check below
  // refuses the force anyway.
  const holders = heard.filter(({ log }) => log !== null && log !== identity);
  const belongsToUnfetchedLog = identity !== null && identity !== own.log;
  if (hasConfiguration || belongsToUnfetchedLog)
    return refuse('log-exists', `This master already belongs to a log (${idOf(identity)}).`);
  if (holders.length + foreign.length > 0)
    return refuse(
      'log-exists',
      `There is a log on ${describe([...holders, ...foreign.map(asHeard)])}. To keep it, force from it. To bootstrap a new one, back it up and wipe it first.`,
    );
  if (isLockedOut) return lockedOut(facts);
  if (!isStuck && !facts.isLeader) return ELECTION_NOT_STARTED;
  if (!isStuck) return refuse('not-recovering', 'This master is not waiting for a log.');
  if (!hasListened) return listening('a log', facts);
  return {
    state: 'ready',
    plan: 'new',
    from: self,
    lastSeq: 0,
    detail: 'A new log would be bootstrapped: no reachable node holds one.',
  };
}

/**
 * Returns `plan`, or a refusal if the operator approved another plan id. An undefined id approves any plan.
 */
export function ifApproved(plan: ForcePlan, approved: string | undefined): ForcePlan {
  if (approved === undefined || !('plan' in plan) || plan.plan === approved) return plan;
  return refuse('plan-changed', `Nothing was forced. The plan is now: ${plan.detail}`);
}

/** Returns whether the log that ends at `end` is strictly more up to date than the one that ends at `own`. */
export function isAhead(end: LogEnd, own: LogEnd): boolean {
  return isAtLeastAsUpToDate(end, own) && !isAtLeastAsUpToDate(own, end);
}

/** Before its election starts, a node cannot tell whether a majority is missing. */
const ELECTION_NOT_STARTED: ForcePlan = {
  state: 'listening',
  from: null,
  detail: 'This node has not started an election yet. It needs a broker connection and the lock of the log.',
};

/** The branches of a log share its id, so LOG_ID cannot choose between them. */
const CHOOSE_A_LOG = "Stop the nodes of all but one log, or, if the ids differ, name one in the master's LOG_ID.";

/**
 * The refusal of a master that knows of no broker alarm. It still mentions one, because an alarm can keep a
 * starting master from the lock before the master has learnt of the alarm.
 */
const LOCKED_OUT =
  "Another process has the lock of this log: send the request to that process. If there is none, clear the broker's alarm.";

/**
 * Returns the words that follow "waiting for" when the log of `node` is ahead but lacks entries that are
 * committed here.
 */
export function contradiction(node: string): string {
  return `an operator: entries that are committed here are missing from the log of ${node}, which is ahead. Decide which of the two logs to keep, and empty the folders of the other one`;
}

function startOver(facts: ForceFacts): string {
  if (planNew(facts).state !== 'refused')
    return 'To bootstrap a new one, run rlog force --new, or send {"log": "new"}.';
  return 'Restore a backup, or import the output of rlog inspect --entries into a new log with empty folders.';
}

function refuse(problem: ForceRefusal, detail: string): ForcePlan {
  return { state: 'refused', problem, detail };
}

/**
 * Returns the refusal of a master without the lock. An alarm keeps it from the lock even if the lock is free.
 */
function lockedOut({ isBlocked }: ForceFacts): ForcePlan {
  return refuse(
    'standby',
    isBlocked ? "This master cannot take the lock: clear the broker's alarm first." : LOCKED_OUT,
  );
}

function listening(sought: string, { heard, isBlocked }: ForceFacts): ForcePlan {
  const said = `Still listening for nodes with ${sought}. Reachable: ${describe(heard)}.`;
  const detail = isBlocked
    ? `${said} The broker blocks publishers, so no node is reachable: clear its alarm first.`
    : said;
  return { state: 'listening', from: null, detail };
}

function ready(facts: ForceFacts): ForcePlan {
  const { self, own, ownFirst, ownSeq } = facts;
  const entries = keptEntries({ first: ownFirst, last: ownSeq });
  const detail = `It would continue from the log of ${self}, ${entries}. ${losses(own, facts)}`;
  return { state: 'ready', plan: planId(own, facts), from: self, lastSeq: ownSeq, detail };
}

function planId(kept: LogEnd, { continued, missing }: ForceFacts): string {
  return [continued, kept.index, kept.epoch, kept.reign, ...missing].join(':');
}

/** Describes for the operator what is lost if the log that ends at `kept` is continued. */
function losses(kept: LogEnd, { continued, missing }: ForceFacts): string {
  const lost =
    missing.length === 0
      ? 'Every voter is reachable, so no other entries are lost.'
      : `Entries that only ${missing.join(', ')} may hold are lost.`;
  const branch =
    kept.log === continued
      ? ''
      : ` No reachable node has a record of ${continued}, the newest branch of this log: its entries are lost.`;
  return `${lost}${branch}`;
}

/**
 * Returns whether there is a log with a configuration, here or on a node that can be fetched from. Neither an
 * identity without records nor a torn first write counts as a log.
 */
function holdsLog({ hasConfiguration, best }: ForceFacts): boolean {
  return hasConfiguration || (best !== null && best.voters.length > 0);
}

function asHeard({ id: node, log, lastSeq }: ForeignNode): Pick<HeardLog, 'node' | 'log' | 'lastSeq'> {
  return { node, log, lastSeq };
}

function describe(heard: readonly Pick<HeardLog, 'node' | 'log' | 'lastSeq'>[]): string {
  if (heard.length === 0) return 'no node';
  return [...heard]
    .sort((a, b) => (a.node < b.node ? -1 : 1))
    .map(({ node, log, lastSeq }) => `${node} (${log === null ? 'blank' : `log ${idOf(log)}, up to ${lastSeq}`})`)
    .join(', ');
}

function idOf(identity: Identity | null): string {
  return identity === null ? 'none' : logIdOf(identity);
}
