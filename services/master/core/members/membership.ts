/**
 * Tracks the current and the wanted members of the log, and decides whether enough of them are up.
 *
 * The *members* are the nodes that the master replicates to, so they exclude the master itself. They come
 * from the newest configuration in the log, or from SECONDARIES while the log has no configuration. The
 * leader moves the configuration towards the wanted members one step at a time (configuration-change.ts):
 *
 *     wanted = SECONDARIES ∪ current members ∪ admitted nodes − removed nodes
 *
 * A node is admitted by an operator, or by joining if the membership is open. The configuration remembers the
 * nodes that an operator has removed, so that neither SECONDARIES nor a join brings them back.
 *
 * If the first master of a restored log has no SECONDARIES, the log's former members stand in for them.
 */

import type { OutlineView } from '#protocol/log/outline';
import { nodeLabel } from '#protocol/node-label';
import { othersOf, pendingMembersOf } from '#protocol/nodes';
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
  /** The promotions of the current leadership. A new leadership replaces the object. */
  promotions: Promotions;
  private readonly self: Voter;
  private wantedMembers: readonly string[] = [];
  /**
   * The cache of the `configuration` getter, which every step reads. It is valid while `stored` is the log's
   * newest configuration.
   */
  private cached: { readonly stored: MembersControl; readonly configuration: MembersControl } | null = null;

  constructor(
    private readonly settings: MasterCoreSettings,
    private readonly outline: OutlineView,
  ) {
    const { node, store } = settings;
    this.self = { node, store };
    this.table = new MemberTable(settings);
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
   * Whether this node must leave the leadership to other nodes.
   *
   * A promotable node must do so if an operator has removed it. A master with a fixed role must do so if the
   * log is run by promotable nodes and it is not one of them. If it led, it would add itself to the
   * configuration, and would stay there as an extra node.
   */
  get isOutsider(): boolean {
    const { node } = this.self;
    if (this.settings.promotable === true) return this.removed.includes(node);
    // A configuration has the list `nodes` only if a promotable node has led the log.
    const nodes = this.outline.newestConfiguration().members?.nodes;
    return nodes !== undefined && !nodes.includes(node);
  }

  /**
   * The nodes that make the log *young*, which means that it is still being set up
   * (docs/guarantees.md#exceptions). These are the members that have never been voters, and the nodes on
   * which SECONDARIES and the configuration disagree.
   */
  get young(): readonly string[] {
    const { members, removed } = this;
    // A promotable node may have no SECONDARIES, because the log names the other nodes.
    const usesSettings = !this.settings.promotable || this.settings.secondaries.length > 0;
    const secondaries = usesSettings ? this.settings.secondaries : members;
    // SECONDARIES usually omits the node that bootstrapped the log, and that node becomes a member after a
    // failover. Such an omission matters only to a node that may bootstrap a log, so a promotable node that
    // never does ignores it.
    const ignoresOmissions = this.settings.promotable === true && this.settings.bootstrap === 'never';
    const { everVoters } = this.outline;
    const named = [...new Set([...members, ...secondaries])].filter((node) => !removed.includes(node));
    const isEstablished = (node: string): boolean =>
      everVoters.has(node) && members.includes(node) && (ignoresOmissions || secondaries.includes(node));
    return named.filter((node) => !isEstablished(node));
  }

  /** The nodes of SECONDARIES, or without that setting the former members that a restored log has yet to add. */
  private get listed(): readonly string[] {
    const { secondaries, listsOnlyItself, node } = this.settings;
    const { members: stored } = this.outline.newestConfiguration();
    if (stored?.formerMembers === undefined || secondaries.length > 0 || listsOnlyItself) return secondaries;
    return pendingMembersOf(stored).filter((each) => each !== node);
  }

  /**
   * The number of `listed` nodes that the configuration does not name yet, for example after a restore.
   * They already count towards the size of the cluster, for the quorum and for write concerns.
   */
  get unlistedCount(): number {
    const { members, removed } = this;
    let count = 0;
    for (const node of this.listed) if (!members.includes(node) && !removed.includes(node)) count += 1;
    return count;
  }

  /** The members that may report ready without a vote, or null if all of them may (QUORUM_APPEND=false). */
  get learners(): readonly Voter[] | null {
    return this.settings.quorumAppend ? this.promotions.learners : null;
  }

  get wanted(): readonly string[] {
    return this.wantedMembers;
  }

  /**
   * The names of the voters in the newest configuration. The list is empty while the log has no
   * configuration.
   */
  get voters(): readonly string[] {
    return this.voterStores.map(({ node }) => node);
  }

  get quorum(): Quorum {
    return quorumOf(this.members.length + this.unlistedCount, this.table.aliveCount, this.settings.quorumAppend);
  }

  /**
   * Whether too few nodes are alive to commit an entry or to elect a master. Unlike `quorum`, this ignores
   * QUORUM_APPEND and `unlistedCount`.
   */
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
   * Whether enough voters are up to accept appends. Always true with QUORUM_APPEND=false.
   *
   * `quorum` is not enough, because it counts live members. A live member may have no vote yet, and the acks
   * of a voter whose log differs do not count.
   */
  get hasEnoughVoters(): boolean {
    return !this.settings.quorumAppend || this.hasMajority;
  }

  /** Whether a majority of the voters is up, regardless of QUORUM_APPEND. */
  get hasMajority(): boolean {
    const up = this.votersAlive;
    return isMajority(this.configuration.voters, (voter) => includesVoter(up, voter));
  }

  /** The members that are up and have a full disk. */
  get full(): readonly string[] {
    return this.members.filter((node) => this.table.isFull(node));
  }

  /** Whether a majority of the voters is up, but too many of them have full disks to commit an entry. */
  get lacksSpace(): boolean {
    const { table, settings } = this;
    if (!settings.quorumAppend || !this.members.some((node) => table.isFull(node)) || !this.hasMajority) return false;
    const withSpace = this.votersAlive.filter(({ node }) => !table.isFull(node));
    return !isMajority(this.configuration.voters, (voter) => includesVoter(withSpace, voter));
  }

  /**
   * Returns the time at which this node last had contact with a majority of the voters: each voter of that
   * majority has been heard at or after that time. This node counts as heard now. Returns -Infinity if no
   * majority has been heard.
   */
  majorityHeardAt(now: number): number {
    const { table, self } = this;
    const { voters } = this.configuration;
    const silences = voters.map((voter) => (sameVoter(voter, self) ? 0 : table.silentMs(now, voter.node)));
    const heard = silences.filter((ms) => ms !== null).sort((a, b) => a - b);
    return now - (heard[majority(voters.length) - 1] ?? Number.POSITIVE_INFINITY);
  }

  /** The names of the voters whose acks can count (`votersAlive`). */
  get votersUp(): readonly string[] {
    return this.votersAlive.map(({ node }) => node);
  }

  /** The names of the voters whose node has come back with a different store. */
  get lostVoters(): readonly string[] {
    const { voterStores: voters, table } = this;
    const isLost = (node: string): boolean => {
      // The store id is '' if the node has never been heard.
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
   * Returns what would be left if these nodes were lost now, together with their disks (what-if.ts).
   * @param log The facts that the caller knows and this class does not.
   */
  whatIf(lost: readonly string[], log: Pick<Copies, 'first' | 'head' | 'commit' | 'standbys' | 'canReadmit'>): WhatIf {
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

  /** Resets the wanted members to those of the settings and of the log, without the removed nodes. */
  wantAll(): void {
    const { removed } = this;
    const names = new Set([...this.members, ...this.listed]);
    this.wantedMembers = [...names].filter((node) => !removed.includes(node));
  }

  /** Forgets the positions and promotions of the members when a leadership begins. */
  forgetProgress(): void {
    this.table.tracker.reset();
    this.promotions = this.newPromotions();
  }

  /** Updates the member table. It must be called whenever the newest configuration may have changed. */
  followConfiguration(): void {
    this.table.setMembers(this.members);
  }

  /**
   * Adds a joining node to the wanted members, if the membership is open and no operator has removed the
   * node.
   * @returns true if the node has been added
   */
  admit(node: string): boolean {
    if (!this.settings.openMembership || this.wantedMembers.includes(node) || node === this.settings.node) return false;
    if (this.removed.includes(node)) return false;
    this.wantedMembers = [...this.wantedMembers, node];
    return true;
  }

  /** Returns whether the node is no member, was not removed, and will not become a member by itself. */
  isUnlisted(node: string): boolean {
    const isKnown = [this.members, this.wantedMembers, this.removed].some((nodes) => nodes.includes(node));
    return !isKnown && !this.settings.openMembership && node !== this.settings.node;
  }

  /**
   * Updates the wanted members for an operator's request to admit or remove a node.
   * @returns the answer if nothing changes, or null if a new configuration has to follow
   */
  want({ type, node }: Pick<ChangeMember, 'type' | 'node'>): Unchanged | null {
    const isMember = this.members.includes(node);
    if (node === this.settings.node) return { outcome: 'own-node' };
    if (type === 'remove' && !isMember) return { outcome: 'unknown' };
    if (type === 'admit' && isMember && this.wantedMembers.includes(node)) return { outcome: 'done', isNew: false };
    const others = this.wantedMembers.filter((each) => each !== node);
    this.wantedMembers = type === 'admit' ? [...others, node] : others;
    return null;
  }

  /**
   * Chooses the target of a leadership transfer: `wanted`, or if that is null, the most up-to-date eligible
   * member. A member is eligible if it is up, can lead, and has a vote with its current store.
   * @returns the member, or a `detail` that explains why there is none
   */
  successor(wanted: string | null): Voter | { readonly detail: string } {
    const { table, members } = this;
    const eligible = this.votersAlive.filter(({ node }) => node !== this.self.node && table.canLead(node));
    const found = wanted === null ? mostUpToDate(eligible, table) : eligible.find(({ node }) => node === wanted);
    if (found !== undefined) return found;
    if (wanted === this.self.node) return { detail: `${wanted} leads already.` };
    if (wanted !== null && !members.includes(wanted)) return { detail: `"${wanted}" is not a member of this log.` };
    const reasons = (wanted === null ? members : [wanted]).map(
      (node) => `${nodeLabel(node)} ${this.whyNotLeading(node)}`,
    );
    return { detail: `No node can take over: ${reasons.join('; ') || 'there is no other node'}.` };
  }

  private whyNotLeading(node: string): string {
    const { table } = this;
    if (!table.isAlive(node)) return 'is not up';
    if (table.canLead(node) === null) return 'has not reported yet whether it can lead; retry in a second';
    if (table.canLead(node) === false) return 'cannot lead (PROMOTABLE is not true there, or its disk is full)';
    return table.agrees(node) ? 'is not a voter yet' : 'holds another log';
  }

  /** Returns the next step towards the wanted configuration, or null if no step is due. */
  nextConfiguration(commitIndex: number): MembersControl | null {
    const next = nextConfiguration(this.configuration, this.wantedConfiguration(commitIndex));
    // Writing the same configuration again adds the list of all nodes to it (leadership/control-writer.ts).
    // It also drops the former members that this master has declined, which a later master would take.
    const hasFormerMembers = (this.outline.newestConfiguration().members?.formerMembers?.length ?? 0) > 0;
    return next ?? (this.mustNameNodes || hasFormerMembers ? this.configuration : null);
  }

  wantedConfiguration(commitIndex: number): WantedConfiguration {
    const { self, wantedMembers: members, promotions } = this;
    return {
      self,
      members,
      learners: promotions.learners,
      caughtUp: (node) => promotions.caughtUpStore(node, commitIndex),
    };
  }

  /**
   * The newest configuration as this master sees it: `members` are the other nodes. The stored `members` omit
   * the master that wrote the record, which may have been another node. While the log has no configuration,
   * this node is the only voter.
   */
  get configuration(): MembersControl {
    const { members: stored } = this.outline.newestConfiguration();
    if (stored === null) return { control: 'members', voters: [this.self], members: [] };
    if (this.cached?.stored !== stored) {
      const { nodes: _, formerMembers: __, ...rest } = stored;
      this.cached = { stored, configuration: { ...rest, members: othersOf(stored, this.self.node) } };
    }
    return this.cached.configuration;
  }

  /**
   * Whether this node is promotable, but the configuration has no list of all nodes that includes it. That is
   * the case if only masters with a fixed role have led the log so far, or if this node is new.
   */
  private get mustNameNodes(): boolean {
    const { members: stored } = this.outline.newestConfiguration();
    return this.settings.promotable === true && stored !== null && stored.nodes?.includes(this.self.node) !== true;
  }

  private get voterStores(): readonly Voter[] {
    return this.outline.newestConfiguration().members?.voters ?? [];
  }

  /**
   * The voters whose acks can count: this node, and each live member that runs with the store that the
   * configuration names and whose log agrees with this one.
   */
  private get votersAlive(): readonly Voter[] {
    const { table, self } = this;
    return this.configuration.voters.filter((voter) => {
      if (sameVoter(voter, self)) return true;
      const isUp = table.isAlive(voter.node) && table.agrees(voter.node);
      return isUp && table.tracker.storeOf(voter.node) === voter.store;
    });
  }

  /**
   * Describes a node for what-if.ts. A node that has not been heard yet is assumed to have kept its store.
   */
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

/**
 * Returns the voter that holds the most records. A tie goes to the voter that was heard last, because a node
 * that has just crashed still counts as alive for some seconds.
 */
function mostUpToDate(voters: readonly Voter[], table: MemberTable): Voter | undefined {
  const { tracker } = table;
  // Only the order of the silences matters, so any value will do for the current time.
  const silentMs = ({ node }: Voter): number => table.silentMs(0, node) ?? 0;
  return [...voters].sort((a, b) => tracker.indexOf(b) - tracker.indexOf(a) || silentMs(a) - silentMs(b))[0];
}
