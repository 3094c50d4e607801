/**
 * Handles the wire messages that a master receives, in any phase. As in the `Step` function of etcd's Raft, a
 * higher epoch makes the node step down here, before the phase sees the message. The acks, votes and reports
 * of a secondary with a foreign log are filtered out here too.
 *
 * A *rival* is another node that leads or campaigns. Without pre-votes, only the holder of the lock may
 * campaign, so a master listens to rivals only while another process has the lock. Promotable nodes that use
 * pre-votes can elect a master without the lock, so rivals can meet at any time.
 *
 * A node does not vote while it is in the master's role, so two candidates could wait for each other forever.
 * The one with the lower epoch therefore becomes a secondary. If the epochs are equal, the one whose name
 * sorts last does.
 */
import { extendsLog, isForeign } from '#protocol/identity';
import { EPOCH_JUMP_MAX } from '#protocol/limits';
import { trace } from '#protocol/trace';
import { type ControlMessage, isSameEpoch, type MemberMessage, type MessageOf } from '#protocol/wire/messages';
import type { Received, Step } from './events';
import type { Raft } from './raft';

export function receive(raft: Raft, received: Received, step: Step): void {
  const { message, replyTo } = received;
  // Such an epoch is corrupt. Adopting it could leave no higher epoch to campaign in.
  if (message.epoch > raft.epoch.epoch + EPOCH_JUMP_MAX) return;
  switch (message.type) {
    case 'announce':
    case 'claim':
    case 'prevote':
      return fromRival(raft, message, replyTo, step);
    case 'entries':
    case 'diverged':
    case 'trimmed':
      // `canSend` means that this node holds the lock, or is connected and may campaign or lead without it.
      return raft.canSend ? raft.step({ type: 'fetched', message }, step) : undefined;
    case 'ack':
    case 'fetch':
    case 'heartbeat':
    case 'join':
    case 'leave':
    case 'vote':
      if (!raft.canSend || raft.state.membership.table.isOutdated(message)) return;
      return checkLog(raft, message, step) ? fromSecondary(raft, message, received, step) : undefined;
    case 'read':
      return raft.canSend ? raft.step({ type: 'memberRead', message, replyTo }, step) : undefined;
    case 'prevoted':
      return raft.step({ type: 'preVoted', message }, step);
    case 'readable':
    case 'renew':
    case 'copy':
    case 'copied':
    case 'abandon':
      // `readable` and `renew` are for a secondary. The other types belong to snapshot transfers and repairs, which the
      // driver handles outside the core.
      return;
  }
}

/**
 * Records which log the sender holds. Returns false if the sender cannot follow this node: its log is
 * foreign, or it is on a later branch than this leader.
 */
function checkLog(raft: Raft, message: MemberMessage, step: Step): boolean {
  const { listening, membership, readmission, hardState } = raft.state;
  const { identity } = hardState;
  const { log, node } = message;
  const isLeader = raft.phase.name === 'leader';
  const isRelated = !isForeign(log, identity);
  // With in-memory stores, a restarted member has a new store. `readmission` gives such a member its vote
  // back.
  readmission.recordHeard(message, isLeader);
  // `listening` collects the logs that the other nodes report. A candidate uses these reports to decide
  // whether to bootstrap a log, or to adopt one.
  if (isRelated) listening.heard.record(step.now, message);
  if (!isRelated || (isLeader && extendsLog(log, identity))) {
    if (listening.foreigners.record(step.now, message))
      step.out.push(trace('error', 'node.foreign', { peer: node, log: identity, theirs: log }));
    if (membership.members.includes(node)) membership.table.recordForeign(step.now, message, step.out);
    return false;
  }
  listening.foreigners.forget(node);
  if (identity === null && log !== null) listening.hasHeardOfALog = true;
  // A candidate may now be able to adopt a log that it lacks.
  raft.step({ type: 'logReported' }, step);
  return true;
}

function fromSecondary(raft: Raft, message: MemberMessage, received: Received, step: Step): void {
  const { members, removed } = raft.state.membership;
  const { replyTo } = received;
  // A candidate's configuration may be outdated or missing, so it also accepts votes from non-members.
  const isVoteForCandidate = message.type === 'vote' && raft.phase.name === 'candidate';
  if (removed.includes(message.node)) return;
  if (members.includes(message.node)) recordMember(raft, message, received, step);
  else if (!isVoteForCandidate) return raft.step({ type: 'fromNonMember', message, replyTo }, step);

  if (isOutbidBy(raft, message)) return void raft.stepDown(message.epoch, step);
  if (message.type === 'vote') return raft.step({ type: 'vote', message, replyTo }, step);
  raft.step({ type: isSameEpoch(message, raft.epoch) ? 'fromFollower' : 'fromStaleMember', message, replyTo }, step);
}

/**
 * Records that a member is alive. A leader also detects here that the member's store was *rolled back*: it
 * holds less than it has acknowledged, which only a leader can know. The leader then answers each heartbeat
 * or join with `renew`, until the member has taken a new store id, or has said that the join came from a
 * session that has ended.
 */
function recordMember(raft: Raft, message: MemberMessage, received: Received, { now, out }: Step): void {
  const { state, leader } = raft;
  const { table } = state.membership;
  const { replyTo, mayBeOvertaken = false } = received;
  const isReport = message.type === 'heartbeat' || message.type === 'join';
  table.recordHeard(now, message, out);
  // A member that cannot receive still sends heartbeats and joins, so these do not show that its inbox works.
  const isAnswer = !isReport;
  if (replyTo !== null) state.inboxes.record(now, message.node, replyTo, isAnswer);
  if (!isReport) return;
  const { node, store } = message;
  if (message.type === 'join') {
    // If a later ack has overtaken the join, the join reports less than was acknowledged although nothing is
    // lost. Without a session, only the join's route can rule that out.
    const isComparable = message.session !== undefined || !mayBeOvertaken;
    // A member that follows a later master may have truncated what it acknowledged to this one.
    if (leader !== null && isComparable && !isOutbidBy(raft, message)) {
      if (table.isRolledBack(message)) table.recordRolledBack(message);
      else table.recordEnded(message);
    }
    table.recordJoin(message, out);
    // A broker that knows of no log has no exchange to bind a queue to.
    if (state.broker.hasLock && !state.declaration.isBrokerFresh) out.push({ do: 'ensureMember', node });
  }
  const short = table.shortJoinOf(message);
  if (leader === null || replyTo === null || short === null) return;
  const { session } = short;
  out.push({ do: 'send', to: replyTo, message: { type: 'renew', ...leader.leadership.sender, node, store, session } });
}

/**
 * Returns whether the sender follows a higher epoch, or another candidate of this node's epoch. An epoch is
 * meaningful only within its log. So a blank node, or a node on an earlier branch, cannot outbid a master
 * that has a log.
 */
function isOutbidBy({ epoch, state }: Raft, message: MemberMessage): boolean {
  const { identity } = state.hardState;
  const isEpochComparable = identity === null || message.log === identity;
  return isEpochComparable && !isSameEpoch(message, epoch) && message.epoch >= epoch.epoch;
}

function fromRival(raft: Raft, message: ControlMessage, replyTo: string | null, step: Step): void {
  const { self, broker, hasPreVotes } = raft.state;
  if (message.node === self.node || (!broker.lockedOut && !hasPreVotes)) return;
  if (message.type === 'announce') fromLeader(raft, message, step);
  else if (message.type === 'claim') fromCandidate(raft, message, step);
  else if (hasPreVotes) raft.step({ type: 'preVote', message, replyTo }, step);
}

/**
 * Handles another leader's announcement. A leader of a later epoch or branch deposes this node, but the
 * leader of a foreign log does not.
 */
function fromLeader(raft: Raft, message: MessageOf<'announce'>, step: Step): void {
  const { epoch, log, stalled } = message;
  const { broker, hardState, hasPreVotes } = raft.state;
  const { identity } = hardState;
  const own = raft.epoch.epoch;
  const isLeader = raft.phase.name === 'leader';
  if (broker.lockedOut) recordLockOwner(raft, message, step);
  if (log === null || isForeign(log, identity)) return;
  const isLaterBranch = extendsLog(log, identity);
  const isLaterEpoch = log === identity && epoch > own;
  // A leader announces `stalled` if it cannot commit, because it hears no majority or its disk finishes no
  // write. A candidate does not give way to such a leader of its own epoch.
  const isLostElection = log === identity && epoch === own && !isLeader && stalled !== true;
  // `stepDown` returns this node to the standby phase. `becomeFollower` also makes it change its role to
  // secondary.
  if (isLaterEpoch || (isLaterBranch && isLeader)) raft.stepDown(epoch, step);
  if (isLaterBranch) raft.adoptLog(log, step);
  if (hasPreVotes && (isLaterBranch || isLaterEpoch || isLostElection)) raft.becomeFollower(epoch, step);
}

/**
 * Records the announcing leader as the owner of the lock. It is called only while this node is locked out.
 */
function recordLockOwner({ state }: Raft, message: MessageOf<'announce'>, step: Step): void {
  const { node, httpUrl, log, answersReads, equal: isAllPromotable } = message;
  const { broker, hardState, settings } = state;
  // A standby with a fixed role never leads a log whose nodes are all promotable, so the operator is told.
  if (isAllPromotable && broker.owner?.isAllPromotable !== true && settings.promotable !== true)
    step.out.push(trace('error', 'standby.useless', { peer: node }));
  broker.recordOwner({
    node,
    httpUrl,
    log,
    ...(answersReads && { answersReads }),
    ...(isAllPromotable && { isAllPromotable }),
  });
  if (log === null || log !== state.log.outline.identity || log !== hardState.identity) return;
  // A standby does not replicate, but it may hold entries from its time as the leader. It must trim and purge
  // those entries too.
  hardState.learnTrim(message, step);
  state.log.drops.learnPurge(message.purge);
}

function fromCandidate(raft: Raft, { node, epoch, log }: MessageOf<'claim'>, step: Step): void {
  const { broker, self, hasPreVotes, hardState } = raft.state;
  // A promotable leader that is locked out gives up its role once it has heard a rival. The taken lock alone
  // proves no rival: its holder may be this node's former connection, which the broker does not yet know to
  // be dead.
  if (broker.lockedOut) broker.recordRival();
  if (!hasPreVotes || log === null || log !== hardState.identity) return;
  const losesTie = epoch === raft.epoch.epoch && raft.phase.name === 'candidate' && node < self.node;
  if (epoch > raft.epoch.epoch || losesTie) raft.becomeFollower(epoch, step);
}
