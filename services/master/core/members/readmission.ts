/**
 * Gives restarted in-memory members their votes back without a majority of the former stores.
 *
 * The master writes a configuration in which each new store replaces its node's former one. A store in memory
 * ends with its process and never votes again, so every majority of the old configuration still shares a
 * voter with every majority of the new one. That assumes one process for each node id: a replaced process
 * that was only frozen can vote again (docs/guarantees.md#exceptions).
 *
 * The hazard is that the former stores elected another master before they ended, and no node remembers it.
 * Each master could then readmit one member and commit. Only the lock rules that out: a node with a fixed
 * role needs it to campaign. So this master must have held it on one connection from its own vote request
 * until after the new stores were heard, and the broker must confirm that.
 *
 * A later lock is as good once a majority of the voters has answered a read round that began under it: they
 * had elected nobody by then. An ordinary ack proves nothing, because it may predate their votes. The votes
 * that a standby has collected from a minority end with its lock: under the next it campaigns again.
 */
import type { MembersControl, Voter } from '#protocol/record';
import { includesVoter } from '#protocol/voters';
import type { MemberMessage } from '#protocol/wire/messages';
import type { BrokerLink } from '../broker-link';
import type { MasterCoreSettings } from '../settings';
import type { Membership } from './membership';

/** Voters that wait for the broker to confirm the lock. */
interface Proposal {
  readonly round: number;
  readonly voters: readonly Voter[];
}

/** The readmissions of one master. */
export class Readmission {
  /** The stores that have reported LOG_STORE=memory: the voters, and each member's newest. */
  private inMemory: readonly Voter[] = [];
  private hasHeardPromotable = false;
  private voteRequest = { epoch: 0, lock: 0, isOutbid: false };
  private proposal: Proposal | null = null;
  private rounds = 0;

  constructor(
    private readonly settings: MasterCoreSettings,
    private readonly broker: Pick<BrokerLink, 'hasLock' | 'locksTaken'>,
    private readonly membership: Membership,
  ) {}

  /** This node requests votes for an epoch, and may be elected in it. */
  recordVoteRequest(epoch: number): void {
    this.voteRequest = { epoch, lock: this.broker.locksTaken, isOutbid: false };
    this.proposal = null;
  }

  /** A majority of the voters has answered a read round that began under the present lock. */
  trustLock(): void {
    this.voteRequest.lock = this.broker.locksTaken;
  }

  /** Takes the message of any node, a member or not. */
  recordHeard(message: MemberMessage, isLeader: boolean): void {
    if (!this.settings.inMemory) return;
    if (isLeader && message.epoch > this.voteRequest.epoch) this.voteRequest.isOutbid = true;
    if ('canLead' in message && message.canLead) this.hasHeardPromotable = true;
    if (!('storeKind' in message) || message.storeKind !== 'memory' || includesVoter(this.inMemory, message)) return;
    const { node, store } = message;
    const { configuration, members } = this.membership;
    const isNeeded = (each: Voter): boolean =>
      includesVoter(configuration.voters, each) || (each.node !== node && members.includes(each.node));
    this.inMemory = [...this.inMemory.filter(isNeeded), { node, store }];
  }

  /** Why no member can be readmitted, as words that follow "because"; null: they can. */
  get obstacle(): string | null {
    const { settings, broker, membership } = this;
    const { voters } = membership.configuration;
    const present = voters.map(({ node }) => ({ node, store: membership.table.tracker.storeOf(node) }));
    const known = [settings, ...this.inMemory];
    const stores = [...voters, ...present.filter(({ store }) => store !== '')];
    if (!settings.inMemory || !stores.every((each) => includesVoter(known, each)))
      return 'not every voter is known to have LOG_STORE=memory';
    if (settings.promotable === true || this.hasHeardPromotable) return 'a promotable node may have been elected';
    if (this.voteRequest.isOutbid) return 'a node has reported a higher epoch';
    if (!broker.hasLock || broker.locksTaken !== this.voteRequest.lock)
      return 'this master has lost its lock and no majority has confirmed it since, so a standby may have been elected';
    return null;
  }

  /**
   * Looks for new stores that have caught up.
   * @returns the round in which the broker has to confirm the lock; null: there is nobody to readmit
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

  /** The broker has confirmed the lock. @returns the configuration to append; null: none, or not yet */
  take(round: number, commitIndex: number): MembersControl | null {
    return this.propose(commitIndex) === round ? this.withNewStores(commitIndex) : null;
  }

  private withNewStores(commitIndex: number): MembersControl | null {
    const { membership } = this;
    const lost = membership.lostVoters;
    if (lost.length === 0 || this.obstacle !== null) return null;
    const { forced: _, ...readmitted } = membership.configuration;
    const voters = readmitted.voters.map((voter) => {
      const store = lost.includes(voter.node) ? membership.promotions.caughtUpStore(voter.node, commitIndex) : null;
      return store === null ? voter : { node: voter.node, store };
    });
    return voters.some((voter, at) => voter !== readmitted.voters[at]) ? { ...readmitted, voters } : null;
  }
}
