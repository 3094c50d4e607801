/**
 * Reads what a master knows of its log and of the other nodes before it reigns: whether it may begin,
 * lead or force a log, and what it waits for.
 */
import { electionTimeoutMs } from '#protocol/election-timeout';
import { type Identity, logIdOf, longerOf } from '#protocol/identity';
import { isAtLeastAsUpToDate, type OutlineView } from '#protocol/log/outline';
import { includesVoter, sameVoter } from '#protocol/voters';
import { majority, nodeCount } from '#protocol/write-concern';
import type { BirthSituation } from './election/candidacy';
import { contradiction, type ForcePlan, isAhead, planForce, planNew } from './election/force';
import type { ForeignNode } from './election/foreign-nodes';
import type { MasterState } from './state';

/** The part of `MasterView` (view.ts) that elections need. */
export class ElectionView {
  constructor(protected readonly state: MasterState) {}

  get outline(): OutlineView {
    return this.state.log.outline;
  }

  /** Members of the newest configuration, or of the settings while the log has none. */
  get members(): readonly string[] {
    return this.state.membership.members;
  }

  /** Nodes that have a vote in the newest configuration; empty without one. */
  get voters(): readonly string[] {
    return this.state.membership.voters;
  }

  /** The longest known identity of this node's log; null: it is blank. */
  get identity(): Identity | null {
    return longerOf(this.state.promised.identity, this.outline.identity) ?? this.state.settings.logId;
  }

  /** Nodes that hold another log, members or not. */
  foreign(now: number): readonly ForeignNode[] {
    return this.state.listening.foreigners.all(now);
  }

  /** Voters that are up with the store that has the vote; null: this node does not reign. */
  get votersUp(): readonly string[] | null {
    return this.state.reigning === null ? null : this.state.membership.votersUp;
  }

  /** Could an entry that is appended now be committed, as far as this node knows? */
  get hasVoters(): boolean {
    return this.state.reigning === null || this.state.membership.hasVoters;
  }

  /** Is a majority of the voters missing, so that an operator may force a configuration? */
  get canForce(): boolean {
    const { claiming, reigning, membership, contradictedBy } = this.state;
    return claiming !== null || contradictedBy !== null || (reigning !== null && !membership.hasMajority);
  }

  /**
   * Is there no log yet, as far as is known? Then no log has to be recovered: the master only waits
   * for the nodes to begin one with.
   */
  isBeginning(now: number): boolean {
    return this.state.claiming?.isBeginning(this.birth(now)) === true || this.listensAlone(now);
  }

  /**
   * Does the master still listen whether some node holds a log, before it begins one? Then it waits
   * for time, not for nodes, and another master would need the same time.
   */
  listensBeforeBirth(now: number): boolean {
    return this.isBeginning(now) && !this.state.listening.isComplete(now);
  }

  /**
   * Was this log restored from a backup, as it was? Then it is in stores alone that never had a vote. A log
   * of which a voter is left was not lost.
   */
  isRestored(now: number): boolean {
    const stores = [this.state.self, ...this.state.listening.heard.all(now)];
    const voters = this.outline.newestConfiguration().members?.voters ?? [];
    return !voters.some((voter) => includesVoter(stores, voter));
  }

  /** The plan of an operator's force at this moment. */
  forcePlan(now: number, begin: 'best' | 'new'): ForcePlan {
    const { identity, outline } = this;
    const { self, listening } = this.state;
    const { heard, foreigners } = listening;
    const all = heard.all(now);
    const best = heard.best(now, identity);
    const isFetching = this.state.reigning === null && best !== null && isAhead(best.end, outline.last);
    const voters = isFetching ? best.voters : (outline.newestConfiguration().members?.voters ?? []);
    const facts = {
      self: self.node,
      isStuck: this.canForce,
      contradictedBy: this.contradictedBy(now),
      isLockedOut: this.state.isLockedOut,
      isReigning: this.state.reigning !== null,
      hasListened: listening.isComplete(now),
      isBlocked: this.state.broker.blocked,
      identity,
      continued: heard.toForce(now, identity),
      own: outline.last,
      ownFirst: this.state.log.firstSeq,
      ownSeq: this.state.log.wholeSeq,
      hasList: outline.newestConfiguration().members !== null,
      heard: all,
      best,
      isAmbiguous: heard.isAmbiguous(now, identity),
      foreign: foreigners.all(now),
      missing: voters
        // The report of a voter that has just left is still known.
        .filter((voter) => !includesVoter([self, ...all], voter) || this.votersUp?.includes(voter.node) === false)
        .map(({ node, store }) =>
          [self, ...all].some((each) => each.node === node && each.store !== store) ? `${node}'s former store` : node,
        ),
    };
    return begin === 'new' ? planNew(facts) : planForce(facts);
  }

  /**
   * A sentence that names the members with another log, if they keep this master from reigning;
   * null: they do not.
   */
  anotherLog(now: number): string | null {
    if (!this.isOutnumbered(now)) return null;
    const held = this.foreignMembers(now).map(
      ({ id, log, lastSeq }) => `${id} (log ${log ?? 'unknown'}, up to ${lastSeq})`,
    );
    const own = this.identity === null ? 'none' : logIdOf(this.identity);
    return `This master holds another log (${own}) than the reachable members: ${held.join(', ')}. Nothing is appended, truncated or copied until the wrong disk is replaced, on this node or on theirs.`;
  }

  /**
   * Node whose log is ahead and lacks entries that are committed here: this master claims nothing while
   * that node is up with the same store. Null: there is none.
   */
  contradictedBy(now: number): string | null {
    const { contradictedBy: source, listening } = this.state;
    if (source === null) return null;
    const heard = listening.heard.all(now).find(({ node }) => node === source.node);
    const isUp = heard === undefined ? !listening.isComplete(now) : sameVoter(heard, source);
    return isUp ? source.node : null;
  }

  /** The condition that would end the recovery, as words that follow "waiting for". */
  waitingFor(now: number): string {
    const { claiming, reigning } = this.state;
    const contradictedBy = this.contradictedBy(now);
    const { trouble } = this.state.broker;
    if (trouble !== null) return `the broker (${trouble})`;
    if (contradictedBy !== null) return contradiction(contradictedBy);
    if (this.state.membership.isOutsider) return 'another node to lead: this node is not a member of the log';
    if (claiming !== null) return claiming.waitingFor(this.birth(now));
    if (reigning === null && this.state.broker.hasLock) return this.nextElection;
    if (reigning === null) return this.state.broker.connected ? 'the lock of this log' : 'the broker';
    if (!reigning.open) return `a majority to hold the first record of epoch ${reigning.id.epoch}`;
    return `a majority of the voters (${this.voters.join(', ')}) to hold the newest record`;
  }

  private get nextElection(): string {
    const { hasPreVotes, needsLock, settings } = this.state;
    if (!hasPreVotes || !needsLock) return 'its next election';
    const timeoutMs = electionTimeoutMs(settings);
    return `its next election, after listening for another master for up to ${timeoutMs} ms (ELECTION_TIMEOUT_MS)`;
  }

  /** The facts about the birth of a log at this moment. */
  birth(now: number): BirthSituation {
    const { settings, listening, declaration, force } = this.state;
    const { birth: mode, inMemory } = settings;
    const holders = listening.heard.holders(now, this.identity).length + listening.foreigners.all(now).length;
    return {
      mode,
      inMemory,
      freshBroker: declaration.isBrokerFresh && !listening.hasHeardOfALog,
      someoneHoldsALog: holders > 0,
      hasListened: listening.isComplete(now),
      isForced: force.isNewLogForced,
    };
  }

  /**
   * Must this master, whose own vote is enough, still listen? It could lead the members into
   * another log than they hold. So as many members as an append needs have to answer its claim, with
   * the ends of their logs. Or it listens for the longest time that a node that is up may be silent.
   */
  listensAlone(now: number): boolean {
    const { claiming, listening } = this.state;
    return this.leadsAlone && !(listening.isComplete(now) && claiming?.hadTimeToAnswer(now) === true);
  }

  /**
   * Would this master lead only because no other node was heard? A process that was stopped for a
   * while, or cut off, has heard none either. An order to force counts: it takes a claim, which may last.
   */
  get restsOnSilence(): boolean {
    const { settings, force } = this.state;
    const isBirth = this.outline.newestConfiguration().members === null;
    return force.isGiven || this.leadsAlone || (isBirth && settings.birth === 'new');
  }

  /** Is this master's own vote enough, while fewer members have answered than an append needs? */
  private get leadsAlone(): boolean {
    const { claiming } = this.state;
    if (claiming?.needsNobody !== true) return false;
    const answered = this.members.filter((node) => claiming.hasHeard(node)).length;
    return answered < majority(nodeCount(this.members.length)) - 1;
  }

  /**
   * Must this master stay silent for now? It must while the broker does not know of the log, or
   * while too many members hold another log.
   */
  isSilent(now: number): boolean {
    return !this.state.declaration.isDone || this.isOutnumbered(now);
  }

  /**
   * Is a node ahead of this master, which is the only voter? Then this store has lost records that
   * it once had.
   */
  isRolledBack(now: number): boolean {
    const best = this.state.listening.heard.best(now, this.identity);
    return best !== null && !isAtLeastAsUpToDate(this.outline.last, best.end);
  }

  /**
   * The epoch in which others have gone on without this master while it was cut off: it has no majority,
   * and a node that is up, a member or not, follows a later epoch or branch. The only voter always has its
   * majority, but no followers if they hold a later branch. Null: it has no such reign.
   */
  epochAfterOwn(now: number): number | null {
    const { reigning, listening } = this.state;
    if (reigning === null || !listening.isComplete(now)) return null;
    if (this.hasVoters && !(this.isOutnumbered(now) && this.isRolledBack(now))) return null;
    return listening.heard.epochAfter(now, reigning.sender);
  }

  /** Do members hold another log, and fewer than an append needs hold this one? */
  isOutnumbered(now: number): boolean {
    const { listening, membership } = this.state;
    if (listening.foreigners.isEmpty || this.foreignMembers(now).length === 0) return false;
    return membership.table.followers.length < majority(nodeCount(this.members.length)) - 1;
  }

  private foreignMembers(now: number): readonly ForeignNode[] {
    const names = new Set([...this.members, ...this.state.settings.secondaries]);
    return this.state.listening.foreigners.all(now).filter(({ id }) => names.has(id));
  }
}
