/** A master that answers appends as a test says. */

import type { WaitingClient } from '#http/wait-signal';
import type { AppendRequest, ConcernRequest, Outcome, UnitListener, UnitRun } from '#master/core/append';
import { type ForcePlan, ifApproved } from '#master/core/election/force';
import type {
  Erase,
  EraseObstacle,
  ErasureProgress,
  MemberChange,
  ReadIndex,
  Trim,
  TrimOptions,
} from '#master/core/events';
import type { Exposure } from '#master/core/members/exposure';
import type { WhatIf } from '#master/core/members/what-if';
import type { Refused } from '#master/core/refusals';
import type { Biography } from '#master/history/entry-history';
import { LeaseTable } from '#master/leases/lease-table';
import type { MasterPort } from '#master/ports';
import { oneSlice, Scheduler } from '#master/requests/scheduler';
import type { MasterHealth, MemberHealth } from '#master/status/health-schema';
import type { MasterReport } from '#node/state/report';
import type { EraseControl } from '#protocol/record';
import { FakeBackups } from './backups';
import { FakeLogReader } from './log-reader';

const NOTHING_TO_GIVE_UP: ForcePlan = {
  state: 'refused',
  problem: 'not-recovering',
  detail: 'There is nothing to give up.',
};

export class FakeMaster implements MasterPort {
  readonly reader = new FakeLogReader();
  readonly backups = new FakeBackups(undefined, 'master');
  readonly requests: AppendRequest[] = [];
  ready = true;
  private readonly leaseTable = new LeaseTable(0);
  leases: MasterPort['leases'] = () => this.leaseTable;
  /** Node id of the master itself, which is no member. */
  readonly node = 'master';
  httpUrl = 'http://127.0.0.1:8000';
  /** What a force would come to. */
  readonly plans: { best: ForcePlan; new: ForcePlan } = { best: NOTHING_TO_GIVE_UP, new: NOTHING_TO_GIVE_UP };
  /** What was forced, in this order. */
  readonly forced: ('best' | 'new')[] = [];
  memberList: readonly MemberHealth[] = [];
  /** How an append ends; the default appends to the reader's log. */
  onAppend: (request: AppendRequest, client: WaitingClient) => Promise<Outcome> = async (request) =>
    this.acknowledge(request);

  appendOne(request: AppendRequest, client: WaitingClient): Promise<Outcome> {
    this.requests.push(request);
    return this.onAppend(request, client);
  }

  /** The entry of a request at the next seq, held by the master alone. */
  acknowledge({ message, id }: AppendRequest, repeated = false): Outcome {
    const seq = this.reader.head + 1;
    this.reader.ids.set(seq, id ?? `id-${seq}`);
    this.reader.moveHead(seq);
    this.reader.messages.set(seq, message);
    return { outcome: 'acknowledged', repeated, first: seq, seq, w: 1, acks: ['master'] };
  }

  /** How a planned change of master ends. */
  onTransfer: MasterPort['transfer'] = async () => ({ outcome: 'impossible', detail: 'there is no other node' });

  transfer(to: string | null): ReturnType<MasterPort['transfer']> {
    return this.onTransfer(to);
  }

  async appendAll({ entries }: UnitRun): Promise<Outcome> {
    const first = this.reader.head + 1;
    const last = this.reader.head + entries.length;
    for (const [at, { id }] of entries.entries()) this.reader.ids.set(first + at, id ?? `id-${first + at}`);
    this.reader.moveHead(last);
    return { outcome: 'acknowledged', repeated: false, first, seq: last, w: 1, acks: ['master'] };
  }

  setBusy: MasterPort['setBusy'] = () => undefined;

  readonly scheduler = new Scheduler();
  submission: MasterPort['submission'] = (...request) => oneSlice(() => this.append(...request));

  append(runs: readonly UnitRun[], client: WaitingClient, listener: UnitListener): void {
    const tell = (at: number, ending: Promise<Outcome>) =>
      void ending.then(
        (outcome) => listener.onOutcome(at, 1, outcome),
        (error) => listener.failed(error),
      );
    for (const run of runs) {
      const { at, entries, isBulk, ...terms } = run;
      if (isBulk) tell(at, this.appendAll(run));
      else
        for (const [line, entry] of entries.entries()) tell(at + line, this.appendOne({ ...entry, ...terms }, client));
    }
  }

  onAwaitHeld: (request: ConcernRequest) => Outcome = ({ seq }) => ({
    outcome: 'acknowledged',
    repeated: true,
    first: seq,
    seq,
    w: 2,
    acks: ['master', 'secondary-1'],
  });

  async awaitConcern(request: ConcernRequest): Promise<Outcome | null> {
    return this.replication(request.seq) === null ? null : this.onAwaitHeld(request);
  }

  replication(seq: number) {
    if (seq < 1 || seq > this.reader.head) return null;
    return { acks: ['master', 'secondary-1'], committed: seq <= this.reader.commit };
  }

  onRead: () => ReadIndex = () => ({ outcome: 'confirmed', head: this.reader.head });

  async confirmRead(): Promise<ReadIndex> {
    return this.onRead();
  }

  obstacle: Refused | null = null;
  readonly commitObstacle = () => this.obstacle;

  /** The history of every entry; null: none is kept. */
  biography: Biography | null = null;
  readonly history = () => this.biography;

  /** Of a master that leads while this one stands by. */
  leader: string | null = null;
  readonly leaderUrl = () => this.leader;
  readonly leadingElsewhere = () => (this.leader === null ? null : { node: 'other', httpUrl: this.leader });

  health(): MasterHealth {
    const { first, head, commit, epoch } = this.reader.position();
    return {
      node: this.node,
      role: 'master',
      version: '0.0.0',
      status: 'ok',
      log: 'aaaaaaaaaaaaaaaa',
      format: 3,
      epoch,
      first,
      head,
      commit,
      quorum: { required: 1, alive: 1, ok: true },
      readOnly: false,
      broker: { connected: true, blocked: false },
      voters: { names: [this.node], up: 1 },
      counters: { resends: 0, electionsStarted: 1, electionsWon: 1, fetches: 0, dropped: 0, malformed: 0 },
      secondaries: [],
      young: [],
      foreign: [],
    };
  }

  report(): MasterReport {
    const { epoch, head, commit } = this.reader.position();
    const { httpUrl } = this;
    return {
      atMs: 0,
      role: 'master',
      httpUrl,
      status: 'ok',
      log: 'aaaaaaaaaaaaaaaa',
      epoch,
      first: 1,
      applied: head,
      commit,
      leader: { node: this.node, httpUrl },
      nodes: this.nodes(),
      cut: null,
      trouble: null,
      setup: { version: '0.0.0', format: 3, logName: 'rlog', promotable: false, management: null },
      storage: { logBytes: 0, disk: null },
      holdsLock: true,
      voters: [this.node],
      quorum: { required: 1, alive: 1, ok: true },
      closed: null,
      exposure: { masterOnly: 0, belowMajority: head - commit, oldestMs: null },
      members: this.memberList.map(({ id, status, acked, httpUrl: url, voter }) => {
        return { id, status, acked, heardMs: null, httpUrl: url, isVoter: voter, queue: null, differsAt: null };
      }),
      foreign: [],
      waiting: [],
      waitingCount: 0,
      waitingEntries: 0,
      defaultW: 'all',
      retention: null,
      answered: [],
    };
  }

  async exposure(): Promise<Exposure | null> {
    const { head, commit } = this.reader.position();
    return { masterOnly: 0, belowMajority: head - commit, oldestMs: 0 };
  }

  members(): readonly MemberHealth[] {
    return this.memberList;
  }

  nodes(): readonly string[] {
    return [this.node, ...this.memberList.map(({ id }) => id)];
  }

  onWhatIf: (lost: readonly string[]) => WhatIf | Refused = (lost) => {
    const isWell = lost.length === 0;
    return { canElect: isWell, canCommit: isWell, writable: isWell, atRisk: null, why: 'the test says so' };
  };

  whatIf(lost: readonly string[]): WhatIf | Refused {
    return this.onWhatIf(lost);
  }

  async removeMember(id: string): Promise<MemberChange> {
    if (id === this.node) return { outcome: 'own-node' };
    const known = this.memberList.some((member) => member.id === id);
    this.memberList = this.memberList.filter((member) => member.id !== id);
    return known ? { outcome: 'done', isNew: true } : { outcome: 'unknown' };
  }

  async admitMember(id: string): Promise<MemberChange> {
    if (id === this.node) return { outcome: 'own-node' };
    const isNew = !this.memberList.some((member) => member.id === id);
    const unheard = { status: 'Unknown', acked: 0, lag: 0, lastSeenMs: null, httpUrl: null, voter: false } as const;
    if (isNew) this.memberList = [...this.memberList, { id, ...unheard }];
    return { outcome: 'done', isNew };
  }

  onTrim = async (before: number, _way?: TrimOptions): Promise<Trim> => {
    this.reader.first = Math.max(this.reader.first, before);
    return { outcome: 'done', first: this.reader.first };
  };

  trim(before: number, options?: TrimOptions): Promise<Trim> {
    return this.onTrim(before, options);
  }

  onErase = async (_control: EraseControl): Promise<Erase> => ({ outcome: 'done', index: 1 });
  onEraseObstacle = (): EraseObstacle | Refused | null => null;
  onErasure = (): ErasureProgress => ({ index: 0, unfinished: [] });

  erase(control: EraseControl): Promise<Erase> {
    return this.onErase(control);
  }

  eraseObstacle(): EraseObstacle | Refused | null {
    return this.onEraseObstacle();
  }

  erasure(): ErasureProgress {
    return this.onErasure();
  }

  async forcePlan(begin: 'best' | 'new'): Promise<ForcePlan> {
    return this.plans[begin];
  }

  async force(begin: 'best' | 'new', approved?: string): Promise<ForcePlan> {
    const plan = ifApproved(this.plans[begin], approved);
    if (plan.state === 'ready') this.forced.push(begin);
    return plan;
  }

  readiness() {
    return this.ready ? ({ ready: true } as const) : ({ ready: false, reason: 'too few nodes are alive' } as const);
  }
}
