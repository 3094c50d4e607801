/**
 * Gives restarted in-memory members their votes back, even if no majority of the former stores is left.
 *
 * With LOG_STORE=memory, a restarted node has a new store and is therefore a different voter. If a majority
 * restarts, an ordinary configuration change could never be committed. So the master writes a configuration
 * in which each new store directly replaces its node's former store.
 *
 * The majorities of the old and the new configuration still overlap, because an in-memory store ends with its
 * process and never votes again. This assumes one process for each node id: a replaced process that was only
 * frozen can vote again (docs/guarantees.md#exceptions).
 *
 * One hazard remains. The members may have elected a standby, and then restarted and forgotten their votes.
 * This master and the standby could each readmit one member, and both could commit. Only the lock rules this
 * out, because a master with a fixed role needs it to campaign. So this master must have held the lock on one
 * connection, from its own vote request until after it heard the new stores. The broker must confirm that,
 * between `propose` and `take`.
 *
 * If this master has lost the lock and taken it again, it needs proof that no standby was elected meanwhile.
 * The proof is that a majority of the voters answers a read round that began under the new lock. An ordinary
 * ack proves nothing, because the voter may have sent it before voting for a standby. A standby that got only
 * a minority of the votes cannot complete that election later: it starts a new campaign whenever it takes the
 * lock (phases/candidate.ts).
 */
import type { MembersControl, Voter } from '#protocol/record';
import { includesVoter } from '#protocol/voters';
import type { MemberMessage } from '#protocol/wire/messages';
import type { BrokerLink } from '../broker-link';
import type { MasterCoreSettings } from '../settings';
import type { Membership } from './membership';

/** The voters of a readmission that waits for the broker to confirm the lock. */
interface Proposal {
  /**
   * The number of the proposal, which the broker's confirmation carries too. It is unrelated to read rounds.
   * The confirmation of an earlier proposal does not count, because it may be older than these stores.
   */
  readonly round: number;
  readonly voters: readonly Voter[];
}

/** The readmissions of one master. */
export class Readmission {
  /**
   * The stores that have reported LOG_STORE=memory. Only those of the voters and each member's newest are
   * kept.
   */
  private inMemory: readonly Voter[] = [];
  private hasHeardPromotable = false;
  /**
   * The state of this master's last campaign:
   *
   * - `epoch` is the epoch for which it requested votes.
   * - `lock` identifies the trusted lock by its value of `BrokerLink.locksTaken`.
   * - `isOutbid` is true if a node has reported a higher epoch while this master led.
   */
  private voteRequest = { epoch: 0, lock: 0, isOutbid: false };
  private proposal: Proposal | null = null;
  private rounds = 0;

  constructor(
    private readonly settings: MasterCoreSettings,
    private readonly broker: Pick<BrokerLink, 'hasLock' | 'locksTaken'>,
    private readonly membership: Membership,
  ) {}

  /** Records that this node begins a campaign for `epoch` under its current lock. */
  recordVoteRequest(epoch: number): void {
    this.voteRequest = { epoch, lock: this.broker.locksTaken, isOutbid: false };
    this.proposal = null;
  }

  /**
   * Trusts the current lock, because a majority of the voters has answered a read round that began under it.
   */
  trustLock(): void {
    this.voteRequest.lock = this.broker.locksTaken;
  }

  /** Records what the message of any node, member or not, says about its epoch, role and store. */
  recordHeard(message: MemberMessage, isLeader: boolean): void {
    if (!this.settings.inMemory) return;
    if (isLeader && message.epoch > this.voteRequest.epoch) this.voteRequest.isOutbid = true;
    if ('canLead' in message && message.canLead) this.hasHeardPromotable = true;
    if (!('storeKind' in message) || message.storeKind !== 'memory' || includesVoter(this.inMemory, message)) return;
    const { node, store } = message;
    const { configuration, members } = this.membership;
    const isOfOtherMember = (each: Voter): boolean => each.node !== node && members.includes(each.node);
    const kept = this.inMemory.filter((each) => includesVoter(configuration.voters, each) || isOfOtherMember(each));
    this.inMemory = [...kept, { node, store }];
  }

  /**
   * The reason why no member can be readmitted, as words that can follow "because", or null if there is none.
   */
  get obstacle(): string | null {
    const { settings, broker, membership } = this;
    const { voters } = membership.configuration;
    // `storeOf` returns the newest store that a node has reported, or '' if the node has never been heard.
    const currentStores = voters.map(({ node }) => ({ node, store: membership.table.tracker.storeOf(node) }));
    // `settings` names this master's own node and store.
    const knownInMemory = [settings, ...this.inMemory];
    const stores = [...voters, ...currentStores.filter(({ store }) => store !== '')];
    if (!settings.inMemory || !stores.every((each) => includesVoter(knownInMemory, each)))
      return 'not every voter is known to have LOG_STORE=memory';
    // A promotable node can campaign without the lock, so holding the lock does not rule out its election.
    if (settings.promotable === true || this.hasHeardPromotable) return 'a promotable node may have been elected';
    if (this.voteRequest.isOutbid) return 'a node has reported a higher epoch';
    if (!broker.hasLock || broker.locksTaken !== this.voteRequest.lock)
      return 'this master has lost its lock and no majority has confirmed it since, so a standby may have been elected';
    return null;
  }

  /**
   * Proposes to readmit the members whose new stores have caught up. If that adds a store to the pending
   * proposal, a new round begins.
   * @returns the round for which the broker has to confirm the lock, or null if no member can be readmitted
   */
  propose(commitIndex: number): number | null {
    const readmitted = this.settings.inMemory ? this.withNewStores(commitIndex) : null;
    if (readmitted === null) this.proposal = null;
    else if (!readmitted.voters.every((each) => includesVoter(this.proposal?.voters ?? [], each))) {
      this.rounds += 1;
      this.proposal = { round: this.rounds, voters: readmitted.voters };
    }
    return this.proposal?.round ?? null;
  }

  /**
   * Returns the configuration to append after the broker has confirmed the lock for `round`. Returns null if
   * that round is outdated, or if no member can be readmitted any more.
   */
  take(round: number, commitIndex: number): MembersControl | null {
    return this.propose(commitIndex) === round ? this.withNewStores(commitIndex) : null;
  }

  /**
   * Returns the configuration with each lost store replaced by its caught-up successor, or null if none can
   * be replaced. A voter's store is *lost* once its node has come back with another store.
   */
  private withNewStores(commitIndex: number): MembersControl | null {
    const { membership } = this;
    const lost = membership.lostVoters;
    if (lost.length === 0 || this.obstacle !== null) return null;
    // `forced` marks a configuration that an operator has forced, so the new configuration must not inherit
    // it.
    const { forced: _, ...readmitted } = membership.configuration;
    const voters = readmitted.voters.map((voter) => {
      const store = lost.includes(voter.node) ? membership.promotions.caughtUpStore(voter.node, commitIndex) : null;
      return store === null ? voter : { node: voter.node, store };
    });
    return voters.some((voter, at) => voter !== readmitted.voters[at]) ? { ...readmitted, voters } : null;
  }
}
