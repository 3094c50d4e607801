/** The state of a master for the tests of its view: each part is set as the machine would set it. */
import { Campaign } from '#master/core/election/campaign';
import type { MasterEffect } from '#master/core/events';
import { Raft } from '#master/core/raft';
import type { MasterCoreSettings } from '#master/core/settings';
import { MasterState } from '#master/core/state';
import { MasterView } from '#master/core/view';
import { type HardState, NO_HARD_STATE } from '#protocol/hard-state';
import { LogOutline } from '#protocol/log/outline';
import { controlRecord, entryRecord, type Voter } from '#protocol/record';
import type { MessageOf } from '#protocol/wire/messages';
import { beat, REIGN, SELF, SETTINGS } from './leadership-harness';

/** Records before the first entry of the log: its opening and its configuration. */
const CONTROLS = 2;
/** Entries in the log, all of them durable. */
export const ENTRIES = 3;
/** The log's id, which is the reign (the random id) of its first epoch. */
export const LOG = 'r1';
export const VOTERS: readonly Voter[] = [SELF, { node: 's1', store: 'disk' }, { node: 's2', store: 'disk' }];

function outlineOf(voters: readonly Voter[], removed: readonly string[]): LogOutline {
  const outline = new LogOutline();
  outline.append(controlRecord({ index: 1, epoch: 1, seq: 0 }, { control: 'epoch', reign: LOG, ...SELF }));
  const configuration = { control: 'members', voters, members: ['s1', 's2'], removed } as const;
  outline.append(controlRecord({ index: 2, epoch: 1, seq: 0 }, configuration));
  for (let seq = 1; seq <= ENTRIES; seq += 1)
    outline.append(entryRecord(CONTROLS + seq, { seq, epoch: 1, id: `id-${seq}`, ts: '', message: '' }));
  return outline;
}

interface Kept {
  readonly settings?: Partial<MasterCoreSettings>;
  /** Voters of the log; empty: there is no log. */
  readonly voters?: readonly Voter[];
  readonly removed?: readonly string[];
  readonly hardState?: Partial<HardState>;
}

/** A master with a log of three members, and what it hears. */
export class ViewHarness {
  readonly state: MasterState;
  readonly raft: Raft;
  readonly view: MasterView;

  constructor({ settings = {}, voters = VOTERS, removed = [], hardState = {} }: Kept = {}) {
    const outline = voters.length === 0 ? new LogOutline() : outlineOf(voters, removed);
    const start = {
      outline,
      hardState: { ...NO_HARD_STATE, ...hardState },
      checksum: 0,
      seqOfId: () => null,
      headOf: () => null,
      hadText: () => null,
    };
    this.state = new MasterState({ ...SETTINGS, ...settings }, start);
    this.raft = new Raft(this.state);
    this.view = new MasterView(this.raft);
  }

  get candidate() {
    if (this.raft.phase.name !== 'candidate') throw new Error('this master is no candidate');
    return this.raft.phase;
  }

  get leader() {
    if (this.raft.phase.name !== 'leader') throw new Error('this master is no leader');
    return this.raft.phase;
  }

  /** It has the lock, and hears everybody who is connected from now on. */
  up(now = 0): this {
    this.state.broker.becomeUp();
    this.state.listening.begin(now);
    return this;
  }

  /** The master requests votes for an epoch, and its own vote is durable. */
  requestVotes(now = 0, epoch = 2): this {
    const { settings, log, self } = this.state;
    const { secondaries, quorumAppend: needsVotes, heartbeatIntervalMs } = settings;
    const epochId = { epoch, reign: REIGN, log: this.view.identity };
    const options = { epochId, self, secondaries, needsVotes, forced: false, heartbeatIntervalMs };
    this.raft.becomeCandidate(new Campaign(log, options));
    this.candidate.campaign.recordOwnVoteDurable(now, []);
    return this;
  }

  /** The master leads, and waits for a majority to hold its first record. */
  lead(): this {
    const out: MasterEffect[] = [];
    this.elect(2, out);
    this.store(out);
    return this;
  }

  /** The master wins the election of an epoch, and hands its first records to the store. */
  elect(epoch: number, out: MasterEffect[]): void {
    if (this.raft.phase.name === 'standby') this.requestVotes(0, epoch);
    this.state.hardState.save({ epoch, reign: REIGN, votedFor: 'master/M' }, { now: 0, out: [] });
    this.raft.becomeLeader({ epoch, reign: REIGN, log: this.view.identity }, { now: 0, out });
  }

  /** What was given to the store is durable. */
  store(given: readonly MasterEffect[]): void {
    const group = given.findLast((effect) => effect.do === 'store');
    if (group === undefined) throw new Error('nothing was given to the store');
    this.view.leadership?.recordStored(this.state.log.recordStored(group.generation, 0), []);
  }

  /** These members are up, with the store that has the vote. */
  hear(...nodes: string[]): this {
    for (const node of nodes) {
      const { table } = this.state.membership;
      table.recordHeard(0, beat(node), []);
      table.recordPosition(beat(node), null, []);
    }
    return this;
  }

  /** The member answers this master's vote request. */
  answer(node: string): this {
    const { campaign } = this.candidate;
    const { epochId } = campaign;
    const end = { lastIndex: 0, lastEpoch: 0, lastReign: '', lastLog: null, lastSeq: 0 };
    const said = { granted: true, claimed: epochId.epoch, storeKind: 'disk', voters: [] as Voter[] } as const;
    campaign.recordVote(0, { type: 'vote', ...epochId, ...said, ...end, node, store: 'disk' }, null, []);
    return this;
  }

  /** These members hold everything. */
  ack(...nodes: string[]): this {
    const { lastIndex: index, lastSeq: applied } = this.view.outline;
    this.hear(...nodes);
    for (const node of nodes) this.state.membership.table.recordPosition(beat(node, { index, applied }), null, []);
    this.view.leadership?.advance([]);
    return this;
  }

  /** Nodes that hold another log. */
  meet(...nodes: string[]): this {
    for (const node of nodes) this.state.listening.foreigners.record(0, beat(node, { log: 'r9/r10', applied: 8 }));
    return this;
  }

  /** A node reports the end of its log by joining. */
  report(node: string, said: Partial<MessageOf<'join'>> = {}): this {
    const end = { lastIndex: 0, lastEpoch: 0, lastReign: '', lastLog: null, lastSeq: 0 };
    const join = { type: 'join', epoch: 1, reign: 'r1', log: LOG, node, store: 'disk', ...end } as const;
    this.state.listening.heard.record(0, { ...join, storeKind: 'disk', httpUrl: '', ...said });
    return this;
  }
}

/** The end of a log with so many entries more than this one. */
export function endAhead(more: number) {
  const entries = ENTRIES + more;
  return { lastIndex: CONTROLS + entries, lastEpoch: 1, lastReign: 'r1', lastLog: LOG, lastSeq: entries };
}

/** A master that would take an append. */
export function openMaster(kept: Kept = {}): ViewHarness {
  return new ViewHarness(kept).up().lead().ack('s1', 's2');
}
