/**
 * Keeps the present and the wanted members, and decides whether enough of them are up.
 *
 * The present members are those of the newest configuration in the log, or of the settings while
 * the log has none. The configuration approaches the wanted members step by step
 * (configuration-change.ts):
 *
 *     wanted = SECONDARIES ∪ present members ∪ admitted nodes − removed nodes
 *
 * A node is admitted by open membership or by an operator. The configuration keeps the nodes that
 * an operator removed: neither SECONDARIES nor a join brings them back.
 */

import type { OutlineView } from '#protocol/log/outline';
import { nodeLabel } from '#protocol/node-label';
import { othersOf } from '#protocol/nodes';
import type { MembersControl, Voter } from '#protocol/record';
import { includesVoter, isMajority, sameVoter } from '#protocol/voters';
import { majority, nodeCount } from '#protocol/write-concern';
import type { ChangeMember } from '../events';
import { type Quorum, quorumOf } from '../quorum';
import type { Situation } from '../refusals';
import type { MasterCoreSettings } from '../settings';
import { nextConfiguration, type WantedConfiguration } from './configuration-change';
import { type MemberState, MemberTable } from './member-table';
import { Promotions } from './promotions';
import { type Copies, type Copy, type WhatIf, whatIf } from './what-if';

/** The answer to an operator's change that needs no new configuration. */
type Unchanged = { readonly outcome: 'own-node' | 'unknown' } | { readonly outcome: 'done'; readonly isNew: false };

/** The members of one master. */
export class Membership {
  readonly table: MemberTable;
  /** Replaced when a leadership begins. */
  promotions: Promotions;
  private readonly self: Voter;
  private names: readonly string[] = [];
  /** What `configuration` was last read from, and its value: every step asks for it. */
  private read: { readonly stored: MembersControl; readonly configuration: MembersControl } | null = null;

  constructor(
    private readonly settings: MasterCoreSettings,
    private readonly outline: OutlineView,
  ) {
    const { node, store } = settings;
    this.self = { node, store };
    this.table = new MemberTable(settings, outline);
    this.promotions = this.newPromotions();
    this.wantAll();
    this.followConfiguration();
  }

  get members(): readonly string[] {
    const { members } = this.outline.newestConfiguration();
    return members === null ? this.settings.secondaries : this.configuration.members;
  }

  /** The nodes that an operator has removed. */
  get removed(): readonly string[] {
    return this.outline.newestConfiguration().members?.removed ?? [];
  }

  /**
   * Must this node leave the lead to the nodes of the log? It must when an operator has removed it, and, as a
   * standby, where any of those may lead: it would stay one node more in the configuration, for good.
   */
  get isOutsider(): boolean {
    const { node } = this.self;
    if (this.settings.promotable === true) return this.removed.includes(node);
    const nodes = this.outline.newestConfiguration().members?.nodes;
    return nodes !== undefined && !nodes.includes(node);
  }

  /**
   * Members that were never a voter of this log, and nodes that only the settings or only the
   * configuration name.
   */
  get young(): readonly string[] {
    const { members, removed } = this;
    // A node that is promoted need not have been told of the others: the log names them.
    const isNamed = !this.settings.promotable || this.settings.secondaries.length > 0;
    const secondaries = isNamed ? this.settings.secondaries : members;
    // SECONDARIES omits the bootstrap node, which matters only to a node that may bootstrap a log.
    const mayOmit = this.settings.promotable === true && this.settings.bootstrap === 'never';
    const ever = this.outline.everVoters;
    const named = [...new Set([...members, ...secondaries])].filter((node) => !removed.includes(node));
    return named.filter(
      (node) => !ever.has(node) || !members.includes(node) || !(mayOmit || secondaries.includes(node)),
    );
  }

  /**
   * Number of nodes in SECONDARIES that the configuration does not name yet, as after a restore. They
   * already count for the quorum and for write concerns.
   */
  get unlistedCount(): number {
    const { members, removed } = this;
    let count = 0;
    for (const node of this.settings.secondaries) if (!members.includes(node) && !removed.includes(node)) count += 1;
    return count;
  }

  /** The members that may report ready without a vote; null: all may. */
  get learners(): readonly Voter[] | null {
    return this.settings.quorumAppend ? this.promotions.learners : null;
  }

  /** The wanted members. */
  get wanted(): readonly string[] {
    return this.names;
  }

  /** Nodes that have a vote in the newest configuration; empty without one. */
  get voters(): readonly string[] {
    return this.voterStores.map(({ node }) => node);
  }

  get quorum(): Quorum {
    return quorumOf(this.members.length + this.unlistedCount, this.table.aliveCount, this.settings.quorumAppend);
  }

  /** Are too few nodes alive to commit an entry or to elect a master? */
  get isShortOfNodes(): boolean {
    return !quorumOf(this.members.length, this.table.aliveCount, true).ok;
  }

  situation(now: number): Situation {
    return { quorum: this.quorum, missing: this.table.missing(now) };
  }

  stateOf(now: number, id: string): MemberState & { readonly voter: boolean } {
    const voter = includesVoter(this.voterStores, { node: id, store: this.table.tracker.storeOf(id) });
    return { ...this.table.stateOf(now, id), voter };
  }

  /**
   * Could an entry that is appended now be committed? During a change of the configuration the
   * voters need not be the members that are alive. A voter whose log differs acks nothing.
   */
  get hasVoters(): boolean {
    return !this.settings.quorumAppend || this.hasMajority;
  }

  /** Is a majority of the voters up? */
  get hasMajority(): boolean {
    const up = this.votersAlive;
    return isMajority(this.configuration.voters, (voter) => includesVoter(up, voter));
  }

  /** The members that are up and have a full disk. */
  get full(): readonly string[] {
    return this.members.filter((node) => this.table.isFull(node));
  }

  /** Is a majority of the voters up, but only with members whose disks are full? */
  get lacksSpace(): boolean {
    const { table, settings } = this;
    if (!settings.quorumAppend || !this.members.some((node) => table.isFull(node)) || !this.hasMajority) return false;
    const able = this.votersAlive.filter(({ node }) => !table.isFull(node));
    return !isMajority(this.configuration.voters, (voter) => includesVoter(able, voter));
  }

  /** The latest time since which a majority of the voters, this node included, was heard. */
  majorityHeardAt(now: number): number {
    const { table, self } = this;
    const { voters } = this.configuration;
    const silences = voters.map((voter) => (sameVoter(voter, self) ? 0 : table.silentMs(now, voter.node)));
    const heard = silences.filter((ms) => ms !== null).sort((a, b) => a - b);
    return now - (heard[majority(voters.length) - 1] ?? Number.POSITIVE_INFINITY);
  }

  /** Names of the voters that are up with the store that has the vote. */
  get votersUp(): readonly string[] {
    return this.votersAlive.map(({ node }) => node);
  }

  /** Names of the voters whose node has come back with another store. */
  get lostVoters(): readonly string[] {
    const { voterStores: voters, table } = this;
    const isLost = (node: string): boolean => {
      const store = table.tracker.storeOf(node);
      return store !== '' && !includesVoter(voters, { node, store });
    };
    return this.voters.filter(isLost);
  }

  /** All nodes that matter to the log: this one, the members, and other voters. */
  get nodes(): readonly string[] {
    return [...new Set([this.self.node, ...this.members, ...this.voters])];
  }

  /**
   * What would be left if these nodes were lost now, disks included.
   * @param log what the master knows beside its members
   */
  whatIf(lost: readonly string[], log: Pick<Copies, 'head' | 'commit' | 'standbys' | 'canReadmit'>): WhatIf {
    const { self, members, settings, nodes } = this;
    return whatIf(lost, {
      ...log,
      copies: nodes.map((node) => this.copyOf(node, log.head)),
      master: self.node,
      voters: this.voterStores.length,
      nodes: nodeCount(members.length),
      needsQuorum: settings.quorumAppend,
    });
  }

  /** A new leader wants the members of the settings and of the log. */
  wantAll(): void {
    const { removed } = this;
    const names = new Set([...this.members, ...this.settings.secondaries]);
    this.names = [...names].filter((node) => !removed.includes(node));
  }

  /** A leadership begins: the positions of the members are unknown. */
  forgetProgress(): void {
    this.table.tracker.reset();
    this.promotions = this.newPromotions();
  }

  /** The newest configuration may have changed: takes its members. */
  followConfiguration(): void {
    this.table.setMembers(this.members);
  }

  /**
   * A node that is no member wants to be one.
   * @returns true when it is wanted from now on and was not before
   */
  admit(node: string): boolean {
    if (!this.settings.openMembership || this.names.includes(node) || node === this.settings.node) return false;
    if (this.removed.includes(node)) return false;
    this.names = [...this.names, node];
    return true;
  }

  /**
   * An operator changes the members.
   * @returns the answer when nothing changes; null: a new configuration has to follow
   */
  want({ type, node }: Pick<ChangeMember, 'type' | 'node'>): Unchanged | null {
    const isMember = this.members.includes(node);
    if (node === this.settings.node) return { outcome: 'own-node' };
    if (type === 'remove' && !isMember) return { outcome: 'unknown' };
    if (type === 'admit' && isMember && this.names.includes(node)) return { outcome: 'done', isNew: false };
    const others = this.names.filter((each) => each !== node);
    this.names = type === 'admit' ? [...others, node] : others;
    return null;
  }

  /**
   * The member that can lead next: `wanted`, or else the one that holds most of the log. It is up and
   * promotable, and has a vote with its present store.
   * @returns `detail`, sentences that say why there is none
   */
  successor(wanted: string | null): Voter | { readonly detail: string } {
    const { table, members } = this;
    const fit = this.votersAlive.filter(({ node }) => node !== this.self.node && table.canLead(node));
    const found = wanted === null ? mostUpToDate(fit, table) : fit.find(({ node }) => node === wanted);
    if (found !== undefined) return found;
    if (wanted === this.self.node) return { detail: `${wanted} leads already.` };
    if (wanted !== null && !members.includes(wanted)) return { detail: `"${wanted}" is not a member of this log.` };
    const whys = (wanted === null ? members : [wanted]).map((node) => `${nodeLabel(node)} ${this.whyNotLeading(node)}`);
    return { detail: `No node can take over: ${whys.join('; ') || 'there is no other node'}.` };
  }

  private whyNotLeading(node: string): string {
    const { table } = this;
    if (!table.isAlive(node)) return 'is not up';
    if (table.canLead(node) === null) return 'has not reported yet whether it can lead; retry in a second';
    if (table.canLead(node) === false) return 'cannot lead (PROMOTABLE is not true there, or its disk is full)';
    return table.agrees(node) ? 'is not a voter yet' : 'holds another log';
  }

  /** The next step towards the wanted configuration; null: none is due. */
  nextConfiguration(commitIndex: number): MembersControl | null {
    const next = nextConfiguration(this.configuration, this.wantedConfiguration(commitIndex));
    return next ?? (this.mustNameNodes ? this.configuration : null);
  }

  /** The wanted configuration. */
  wantedConfiguration(commitIndex: number): WantedConfiguration {
    const { self, names: members, promotions } = this;
    return {
      self,
      members,
      learners: promotions.learners,
      caughtUp: (node) => promotions.caughtUpStore(node, commitIndex),
    };
  }

  /**
   * The newest configuration as this master sees it: `members` are the other nodes. While the log has
   * none, this node is the only voter.
   */
  get configuration(): MembersControl {
    const { members: stored } = this.outline.newestConfiguration();
    if (stored === null) return { control: 'members', voters: [this.self], members: [] };
    if (this.read?.stored !== stored) {
      const { nodes: _, ...rest } = stored;
      this.read = { stored, configuration: { ...rest, members: othersOf(stored, this.self.node) } };
    }
    return this.read.configuration;
  }

  /** Was this log led by one master only, or is this one not among its nodes yet? */
  private get mustNameNodes(): boolean {
    const { members: stored } = this.outline.newestConfiguration();
    return this.settings.promotable === true && stored !== null && stored.nodes?.includes(this.self.node) !== true;
  }

  private get voterStores(): readonly Voter[] {
    return this.outline.newestConfiguration().members?.voters ?? [];
  }

  private get votersAlive(): readonly Voter[] {
    const { table, self } = this;
    return this.configuration.voters.filter((voter) => {
      if (sameVoter(voter, self)) return true;
      const isUp = table.isAlive(voter.node) && table.agrees(voter.node);
      return isUp && table.tracker.storeOf(voter.node) === voter.store;
    });
  }

  /** The store of a node that was not heard yet is taken for the one that it had. */
  private copyOf(node: string, head: number): Copy {
    const { table, self, voterStores } = this;
    if (node === self.node) return { node, isVoter: includesVoter(voterStores, self), isUp: true, held: head };
    const store = table.tracker.storeOf(node);
    const isVoter = voterStores.some((voter) => voter.node === node && (store === '' || voter.store === store));
    const held = Math.min(table.tracker.appliedOf(node), head);
    const mayLead = this.settings.promotable === true && table.canLead(node) !== false;
    return { node, isVoter: isVoter && table.agrees(node), isUp: table.isAlive(node), mayLead, held };
  }

  private newPromotions(): Promotions {
    const { self, outline, table } = this;
    return new Promotions({ self, outline, table }, this.settings.heartbeatIntervalMs);
  }
}

/** Of equals, the one heard last: a node that has just died still counts as alive for seconds. */
function mostUpToDate(voters: readonly Voter[], table: MemberTable): Voter | undefined {
  const { tracker } = table;
  const silentMs = ({ node }: Voter): number => table.silentMs(0, node) ?? 0;
  return [...voters].sort((a, b) => tracker.indexOf(b) - tracker.indexOf(a) || silentMs(a) - silentMs(b))[0];
}
