/**
 * Handles an operator's force, in any phase of the master. A force continues the most up-to-date reachable
 * log without a majority of the voters (`begin` is 'best'), or bootstraps a new log ('new'). This file
 * gathers the facts and acts on the plan, which election/force.ts computes.
 *
 * A plan is not ready until the master has listened for the other nodes and has fetched the best log.
 * Meanwhile the force is only *prepared* (election/force-order.ts), and the operator has to ask again. A
 * master with a prepared force keeps the lock, and may adopt the log that the force would continue.
 */
import type { Voter } from '#protocol/record';
import { trace } from '#protocol/trace';
import { includesVoter } from '#protocol/voters';
import { type ForcePlan, ifApproved, isAhead, planForce, planNew } from './election/force';
import type { EventOf, Step } from './events';
import type { Raft } from './raft';
import type { MasterState } from './state';

/**
 * Replies with the plan, and carries the plan out if it is ready. `event.approved` is the id of the plan that
 * the operator has approved; without it, any plan may be carried out. `event.at` is the time of the request.
 */
export function takeForce(raft: Raft, event: EventOf<'force'>, step: Step): void {
  const { request, begin, approved, at } = event;
  const { force, hardState } = raft.state;
  // A leader that has been replaced steps down here, before the plan is computed.
  raft.step(event, step);
  const plan = ifApproved(forcePlanOf(raft, step.now, begin), approved);
  step.out.push({ do: 'reply', to: 'force', request, reply: plan });
  // The force must not be prepared if the plan differs from the approved one, or cannot be compared with it
  // yet. In these two cases the master calls `hold` instead, which keeps the lock for a short time. It can
  // then go on listening until the operator asks again.
  if (plan.state === 'refused') return plan.problem === 'plan-changed' ? force.hold(step.now) : undefined;
  if (plan.state === 'listening' && approved !== undefined) return force.hold(step.now);
  force.prepare(step.now);
  // Once the force is prepared, a candidate may adopt the identity of the log that the force would continue.
  // This event makes it look at the reported logs again.
  raft.step({ type: 'logReported' }, step);
  if (plan.state !== 'ready') return;
  const facts = { epoch: hardState.current.epoch, from: plan.from, lastSeq: plan.lastSeq };
  step.out.push(trace('error', begin === 'new' ? 'force.new-log' : 'force.branch', facts));
  if (begin === 'new') force.isNewLogForced = true;
  else {
    force.isBranchForced = true;
    // The log records the time of a restore. Retention by age then counts from that time, and not from the
    // older timestamps of the restored entries.
    force.restoredAt = isRestored(raft.state, step.now) ? at : null;
  }
  raft.step({ type: 'forced', begin }, step);
}

/** Returns what a force would do at this moment. */
export function forcePlanOf(raft: Raft, now: number, begin: 'best' | 'new'): ForcePlan {
  const { self, log, listening, broker, membership, hardState } = raft.state;
  const { identity } = hardState;
  const { heard, foreigners } = listening;
  const configuration = log.outline.newestConfiguration().members;
  const isLeader = raft.phase.name === 'leader';
  // A node reports its log's voters only in a vote. So a candidate waits a limited time for the votes of
  // reachable nodes.
  const awaitsLogReport = raft.phase.name === 'candidate' && raft.phase.awaitsLogReport(now);
  const heardNodes = heard.all(now);
  const best = heard.best(now, identity);
  const isFetching = !isLeader && best !== null && isAhead(best.end, log.outline.last);
  // The force would continue the best log. While this node is still behind that log, the voters come from the
  // report of the node that holds it.
  const voters = isFetching ? best.voters : (configuration?.voters ?? []);
  const stores = [self, ...heardNodes];
  // A voter that has just left is still in `stores`, so a leader also checks that the voter is up.
  const isMissing = (voter: Voter): boolean =>
    !includesVoter(stores, voter) || (isLeader && !membership.votersUp.includes(voter.node));
  const hasNewStore = ({ node, store }: Voter): boolean =>
    stores.some((each) => each.node === node && each.store !== store);
  const facts = {
    self: self.node,
    isStuck: raft.phase.canForce,
    // The node whose log is ahead but lacks entries that are committed here, if any.
    contradictedBy: raft.contradictedBy(now),
    isLockedOut: raft.isLockedOut,
    isLeader,
    hasListened: listening.isComplete(now) && !awaitsLogReport,
    isBlocked: broker.blocked,
    identity,
    // The identity of the best log, or of a later branch of it that some node has followed.
    continued: heard.toForce(now, identity),
    own: log.outline.last,
    ownFirst: log.firstSeq,
    // `wholeSeq` excludes an incomplete unit at the end of the log, which an elected master truncates.
    ownSeq: log.wholeSeq,
    hasConfiguration: configuration !== null,
    heard: heardNodes,
    best,
    // Whether several logs or branches could be continued, so that the operator must choose.
    isAmbiguous: heard.isAmbiguous(now, identity),
    foreign: foreigners.all(now),
    missing: voters
      .filter(isMissing)
      .map((voter) => (hasNewStore(voter) ? `${voter.node}'s former store` : voter.node)),
  };
  return begin === 'new' ? planNew(facts) : planForce(facts);
}

/**
 * Returns whether the log seems to have been restored from a backup. After a restore, none of the reachable
 * stores is a voter of the log's configuration.
 */
function isRestored({ self, listening, log }: MasterState, now: number): boolean {
  const stores = [self, ...listening.heard.all(now)];
  const voters = log.outline.newestConfiguration().members?.voters ?? [];
  return !voters.some((voter) => includesVoter(stores, voter));
}
