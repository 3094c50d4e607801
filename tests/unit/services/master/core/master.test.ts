import type { AppendAnswer, MasterEffect, MasterEvent } from '#master/core/events';
import { MasterMachine } from '#master/core/master';
import type { MasterCoreSettings } from '#master/core/settings';
import { type HardState, NO_HARD_STATE } from '#protocol/hard-state';
import { LogOutline } from '#protocol/log/outline';
import { controlRecord, type LogRecord } from '#protocol/record';
import { endFields } from '#protocol/wire/messages';

const SETTINGS: MasterCoreSettings = {
  node: 'master',
  store: 'M',
  secondaries: ['s1', 's2'],
  openMembership: false,
  bootstrap: 'auto',
  logId: null,
  inMemory: false,
  quorumAppend: false,
  heartbeatIntervalMs: 500,
  suspectAfterMs: 1_500,
  unhealthyAfterMs: 3_000,
  inFlightBytesMax: 1 << 20,
};

/** A machine whose store and broker do at once what they are told, and are heard by nobody. */
class Lone {
  readonly records: LogRecord[] = [];
  readonly answers = new Map<number, AppendAnswer>();
  readonly machine: MasterMachine;
  now = 0;
  /** False: the broker takes its time to hear of a log. */
  isToldAtOnce = true;
  readonly effects: MasterEffect[] = [];
  private requests = 0;

  constructor(
    settings: Partial<MasterCoreSettings> = {},
    records: readonly LogRecord[] = [],
    kept: Partial<HardState> = {},
  ) {
    const outline = new LogOutline();
    for (const record of records) outline.append(record);
    this.records.push(...records);
    const hardState = { ...NO_HARD_STATE, epoch: outline.lastEpoch, ...kept };
    const seqOfId = (id: string) => this.records.find((record) => record.id === id)?.seq ?? null;
    this.machine = new MasterMachine(
      { ...SETTINGS, ...settings },
      {
        outline,
        hardState,
        checksum: 0,
        seqOfId,
        headOf: () => null,
        hadText: () => null,
      },
    );
  }

  tell(...events: MasterEvent[]): void {
    for (const event of events) for (const effect of this.machine.step(this.now, event)) this.perform(effect);
  }

  lead(): void {
    this.up(this.records.length === 0);
  }

  up(freshBroker: boolean): void {
    this.tell({ type: 'up', freshBroker, reign: LOG });
    // Whoever is connected has had the time to answer the vote request.
    this.now += SETTINGS.heartbeatIntervalMs;
    this.tell({ type: 'tick', reign: 'dddddddddddddddd', random: 0 });
  }

  append(message: string, w: number): number {
    this.requests += 1;
    const entries = [{ message, id: null }];
    this.tell({ type: 'append', request: this.requests, entries, ts: '2026-01-01T00:00:00.000Z', writeConcern: w });
    return this.requests;
  }

  outcomeOf(request: number): string | null {
    const answer = this.answers.get(request);
    if (answer === undefined) return null;
    return 'problem' in answer ? answer.problem : answer.outcome;
  }

  private perform(effect: MasterEffect): void {
    this.effects.push(effect);
    if (effect.do === 'store') {
      this.records.push(...effect.records);
      this.tell({ type: 'stored', generation: effect.generation, checksum: 0 });
    } else if (effect.do === 'saveHardState') {
      this.tell({ type: 'hardStateSaved', hardState: effect.hardState });
    } else if (effect.do === 'declare' && this.isToldAtOnce) {
      this.tell({ type: 'declared' });
    } else if (effect.do === 'publish') {
      this.tell({ type: 'confirmed', publish: effect.publish.id });
    } else if (effect.do === 'answer') {
      this.answers.set(effect.request, effect.answer);
    }
  }
}

const LOG = 'aaaaaaaaaaaaaaaa';

/** Returns the announcement that the standby sends as the leader of the epoch. */
function announce(epoch: number, log: string | null = LOG): MasterEvent {
  const reign = { epoch, reign: 'bbbbbbbbbbbbbbbb', log, node: 'standby', httpUrl: '' };
  const positions = { headIndex: 0, head: 0, commit: 0 };
  return { type: 'wire', replyTo: null, message: { type: 'announce', ...reign, ...positions, removed: [] } };
}

describe('a master that lost the lock while clients wait', () => {
  function lockedOut(): { lone: Lone; waiting: number } {
    const lone = new Lone();
    lone.lead();
    const waiting = lone.append('text', 3);
    lone.tell({ type: 'down' }, { type: 'locked' });
    return { lone, waiting };
  }

  test('keeps them: the lock may be held by its own lost connection', () => {
    const { lone, waiting } = lockedOut();
    lone.tell(announce(lone.machine.view.epoch.epoch));
    expect(lone.outcomeOf(waiting)).toBeNull();
    expect(lone.outcomeOf(lone.append('more', 1))).toBe('standby');
  });

  test('tells them so once it hears that another leads in a higher epoch, and each of them once', () => {
    const { lone, waiting } = lockedOut();
    const { epoch } = lone.machine.view.epoch;
    lone.tell(announce(epoch + 1), announce(epoch + 1));
    expect(lone.answers.get(waiting)).toMatchObject({ problem: 'deposed', stored: 'unknown' });
    expect(lone.machine.view.otherLeader).toEqual({ node: 'standby', httpUrl: '', log: LOG });
    expect(lone.machine.view.waiting).toBe(0);
  });

  test('says once that it never leads a log in which all nodes are promotable', () => {
    const { lone } = lockedOut();
    const heard = announce(lone.machine.view.epoch.epoch + 1);
    if (heard.type !== 'wire') throw new Error('an announcement is a wire message');
    const ofPromotableNodes = { ...heard, message: { ...heard.message, equal: true } as typeof heard.message };
    const said = () => lone.effects.filter((effect) => effect.do === 'trace' && effect.event === 'standby.useless');
    lone.tell(heard);
    expect([lone.machine.view.isStandbyForever, said().length]).toEqual([false, 0]);
    lone.tell(ofPromotableNodes, ofPromotableNodes);
    expect([lone.machine.view.isStandbyForever, said().length]).toEqual([true, 1]);
  });

  test.each([
    ['another log', 'bbbbbbbbbbbbbbbb'],
    ['no log', null],
  ])('is not deposed by a leader of %s, whatever its epoch', (_, log) => {
    const { lone, waiting } = lockedOut();
    const { epoch } = lone.machine.view.epoch;
    lone.tell(announce(epoch + 7, log));
    expect(lone.outcomeOf(waiting)).toBeNull();
    lone.up(false);
    expect(lone.machine.view.epoch.epoch).toBe(epoch);
    expect(lone.machine.view.identity).toBe(LOG);
  });

  test('is deposed by a leader of a later branch of its log, though its epoch is lower', () => {
    const { lone, waiting } = lockedOut();
    const branch = `${LOG}/bbbbbbbbbbbbbbbb`;
    lone.tell(announce(0, branch));
    expect(lone.outcomeOf(waiting)).toBe('deposed');
    expect(lone.machine.view.identity).toBe(branch);
  });

  test('campaigns above the epoch that it heard when the lock is free again', () => {
    const { lone } = lockedOut();
    const { epoch } = lone.machine.view.epoch;
    lone.tell(announce(epoch + 7));
    lone.tell({ type: 'up', freshBroker: false, reign: 'cccccccccccccccc' });
    expect(lone.machine.view.epoch.epoch).toBe(epoch + 8);
  });
});

test('a master that listens before it bootstraps a log keeps the lock until it has listened', () => {
  const alone = new Lone({ bootstrap: 'new', quorumAppend: true, secondaries: [] });
  alone.tell({ type: 'up', freshBroker: true, reign: LOG });
  const asks = () => alone.effects.some((effect) => effect.do === 'confirmLock');
  while (!asks() && alone.now < 60_000) {
    alone.now += 20;
    // With the lowest random number the wait for other nodes is shorter than the listening.
    alone.tell({ type: 'tick', reign: LOG, random: 0 });
  }
  expect(alone.now).toBe(SETTINGS.unhealthyAfterMs);
  expect(alone.effects).not.toContainEqual(expect.objectContaining({ do: 'yield' }));
});

test('a master announces that it is busy without waiting for a tick', () => {
  const lone = new Lone({ secondaries: ['s1'], quorumAppend: true, promotable: true });
  lone.lead();
  const sender = { ...lone.machine.view.epoch, node: 's1', store: 'S1' };
  const vote = { type: 'vote', ...sender, granted: true, claimed: 1, lastIndex: 0, lastEpoch: 0, voters: [] };
  lone.tell({ type: 'wire', replyTo: 'inbox', message: vote }, { type: 'tick', reign: LOG, random: 0 });
  expect(lone.machine.step(lone.now, { type: 'busy', isBusy: true })).toMatchObject([
    { do: 'send', to: 'inbox', message: { type: 'announce', busy: true } },
  ]);
});

test('before the broker knows of the log nothing is published, and no queue is bound', () => {
  const lone = new Lone();
  lone.isToldAtOnce = false;
  lone.up(true);
  lone.append('one', 1);
  const said = () => lone.effects.map((effect) => effect.do).filter((each) => each !== 'trace');
  expect(said()).toContain('declare');
  expect(said()).not.toContain('publish');
  expect(said()).not.toContain('ensureMember');
  lone.tell({ type: 'declared' });
  expect(said()).toContain('publish');
});

describe('a limit', () => {
  test('of bytes in flight refuses the next append, and takes it when the first is durable', () => {
    const lone = new Lone({ inFlightBytesMax: 1 });
    lone.lead();
    const entries = [{ message: 'one', id: null }];
    lone.tell({ type: 'append', request: 100, entries, ts: '', writeConcern: 1, deferFlush: true });
    expect(lone.outcomeOf(lone.append('two', 1))).toBe('overloaded');
    expect(lone.machine.view.outline.lastSeq).toBe(1);
    lone.tell({ type: 'flush' });
    expect(lone.outcomeOf(lone.append('three', 1))).toBe('acknowledged');
    expect(lone.machine.view.outline.lastSeq).toBe(2);
  });

  test('that the broker sets by blocking its publishers is one, too', () => {
    const lone = new Lone();
    lone.lead();
    lone.tell({ type: 'blocked', blocked: true });
    expect(lone.outcomeOf(lone.append('one', 1))).toBe('overloaded');
    lone.tell({ type: 'blocked', blocked: false });
    expect(lone.outcomeOf(lone.append('two', 1))).toBe('acknowledged');
  });
});

test('a concern of more nodes than there are is refused at once, and takes no seq', () => {
  const lone = new Lone();
  lone.lead();
  const request = lone.append('text', 4);
  expect(lone.answers.get(request)).toEqual({ outcome: 'unsatisfiable', w: 4, nodes: 3 });
  expect(lone.machine.view.outline.lastSeq).toBe(0);
});

test('at its end it tells everyone who waits, and takes nothing more', () => {
  const lone = new Lone();
  lone.lead();
  const waiting = lone.append('text', 2);
  lone.tell({ type: 'shutdown' });
  expect(lone.answers.get(waiting)).toMatchObject({ problem: 'shutting-down', stored: 'unknown' });
  expect(lone.outcomeOf(lone.append('more', 1))).toBe('shutting-down');
});

test('what a master saves beside its vote does not change the vote, which it may have given as a secondary', () => {
  const opening = { control: 'epoch', reign: LOG, node: 's1', store: 'S1' } as const;
  const records = [controlRecord({ index: 1, epoch: 3, seq: 0 }, opening)];
  const lone = new Lone({}, records, { reign: LOG, votedFor: 's1/S1', log: LOG, identity: LOG });
  lone.tell({ type: 'locked' }, announce(4, `${LOG}/cccccccccccccccc`));
  const saved = lone.effects.flatMap((effect) => (effect.do === 'saveHardState' ? [effect.hardState] : []));
  expect(saved).toMatchObject([{ epoch: 3, votedFor: 's1/S1', identity: `${LOG}/cccccccccccccccc` }]);
});

describe('a first write that was torn behind its first record', () => {
  const TORN = controlRecord(
    { index: 1, epoch: 1, seq: 0 },
    { control: 'epoch', reign: 'ffffffffffffffff', node: 'master', store: 'M' },
  );

  test('is bootstrapped again, under the id that this record gave', () => {
    const lone = new Lone({}, [TORN]);
    lone.up(true);
    expect(lone.machine.view.phaseName).toBe('leader');
    expect(lone.machine.view.outline.newestConfiguration().members?.voters).toEqual([{ node: 'master', store: 'M' }]);
    expect(lone.machine.view.identity).toBe('ffffffffffffffff');
    expect(lone.machine.view.epoch.epoch).toBeGreaterThan(1);
  });

  test('is not bootstrapped again on a broker that knows of a log', () => {
    const lone = new Lone({}, [TORN]);
    lone.up(false);
    expect(lone.machine.view.phaseName).toBe('recovering');
  });

  test('is not bootstrapped again by another store than the one that bootstrapped it', () => {
    const lone = new Lone({ store: 'another' }, [TORN]);
    lone.up(true);
    expect(lone.machine.view.phaseName).toBe('recovering');
  });
});

test('a promotable node keeps the lock while it listens for a master, however long the election timeout is', () => {
  const voters = ['master', 's1', 's2'].map((node) => ({ node, store: 'former' }));
  const records = [
    controlRecord({ index: 1, epoch: 1, seq: 0 }, { control: 'epoch', reign: LOG, node: 'master', store: 'former' }),
    controlRecord({ index: 2, epoch: 1, seq: 0 }, { control: 'members', voters, members: ['s1', 's2'] }),
  ];
  const times = { heartbeatIntervalMs: 5_000, suspectAfterMs: 15_000, unhealthyAfterMs: 30_000 };
  const lone = new Lone({ promotable: true, quorumAppend: true, ...times }, records);
  const { outline, epoch } = lone.machine.view;
  const sender = { epoch: epoch.epoch, reign: LOG, log: LOG, node: 's1', store: 'S1', httpUrl: '' };
  const join = { type: 'join', ...sender, ...endFields(outline.last, 0), storeKind: 'disk' } as const;
  lone.tell({ type: 'up', freshBroker: false, reign: LOG }, { type: 'wire', replyTo: 's1', message: join });
  for (; lone.now <= 10_000; lone.now += 100) lone.tell({ type: 'tick', reign: 'dddddddddddddddd', random: 0.99 });
  expect(lone.machine.view.leaderStatus.hasReleasedLock).toBe(false);
  expect(lone.machine.view.canForce).toBe(true);
});
