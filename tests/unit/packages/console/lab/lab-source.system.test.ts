/** The page's end of the lab and the worker's end, joined without a worker. */
import { LabSource } from '#console/lab/lab-source';
import type { FromWorker } from '#console/lab/play/calls';
import { FRAME_MS, LabHost } from '#console/lab/play/host';
import { type AppendRequest, Refusal } from '#console/model/source';
import type { ClusterView } from '#console/model/view';

const REQUEST: AppendRequest = { message: 'a', w: 'all', timeoutMs: null, id: 'a', expectedSeq: null };

class Joined {
  readonly source: LabSource;
  view: ClusterView | null = null;
  private now = 0;
  private readonly host: LabHost;

  constructor() {
    let hear: (message: FromWorker) => void = () => undefined;
    this.host = new LabHost(
      (message) => hear(structuredClone(message)),
      () => this.now,
    );
    this.source = new LabSource({
      send: (call) => this.host.take(structuredClone(call)),
      listen: (listener) => {
        hear = listener;
      },
    });
    this.source.subscribe((view) => {
      this.view = view;
    });
  }

  /** Lets the worker's frames come until it is so. */
  async until(isSo: (view: ClusterView) => boolean): Promise<ClusterView> {
    for (let frame = 0; frame < 2_000; frame += 1) {
      if (this.view !== null && isSo(this.view)) return this.view;
      this.now += FRAME_MS;
      this.host.frame();
      await Promise.resolve();
    }
    throw new Error(`it does not come to this: ${JSON.stringify(this.view)}`);
  }
}

const isWell = ({ closed, nodes }: ClusterView) => closed === null && nodes.every(({ isVoter }) => isVoter);

async function wellCluster(): Promise<Joined> {
  const joined = new Joined();
  await joined.source.open('');
  await joined.until(isWell);
  return joined;
}

test('an append is answered, read on every node, and has a history', async () => {
  const joined = await wellCluster();
  const { source } = joined;
  const outcome = source.append(REQUEST, new AbortController().signal);
  await joined.until(({ commit, waitingCount }) => commit === 1 && waitingCount === 0);
  await expect(outcome).resolves.toMatchObject({ status: 'acknowledged', seq: 1, w: 3 });
  for (const node of ['master', 'secondary-1', 'secondary-2'])
    await expect(source.entries(node, 1, 10)).resolves.toMatchObject([{ seq: 1, id: 'a', message: 'a' }]);
  const history = await source.history(1);
  expect(history?.acks.map(({ node }) => node).sort()).toEqual(['secondary-1', 'secondary-2']);
  await expect(source.whatIf(['secondary-1', 'secondary-2'])).resolves.toMatchObject({ canElect: false });
});

test('an append that waits is shown with the nodes that have it, until its client goes', async () => {
  const joined = await wellCluster();
  const { source } = joined;
  await source.setFaults('secondary-2', { delayMs: 60_000 });
  const client = new AbortController();
  const outcome = source.append(REQUEST, client.signal);
  const isHeld = ({ waiting }: ClusterView) => waiting[0]?.acks.length === 2;
  const { waiting, nodes } = await joined.until(isHeld);
  expect(waiting).toMatchObject([{ seq: 1, id: 'a', w: 3, acks: ['master', 'secondary-1'] }]);
  expect(nodes.find(({ id }) => id === 'secondary-2')?.faults).toMatchObject({ delayMs: 60_000, dropRate: 0 });
  client.abort();
  await expect(outcome).rejects.toMatchObject({ name: 'AbortError' });
  await joined.until(({ waitingCount }) => waitingCount === 0);
});

test('a node that is stopped and started again is the same', async () => {
  const joined = await wellCluster();
  await joined.source.stop('secondary-1');
  const stateOf = ({ nodes }: ClusterView) => nodes.find(({ id }) => id === 'secondary-1')?.state;
  await joined.until((view) => stateOf(view) === 'stopped');
  await joined.source.start('secondary-1');
  await joined.until((view) => stateOf(view) === 'Healthy' && isWell(view));
});

test('a damaged link says so, and opens something new', async () => {
  const { source } = new Joined();
  await source.open('?scene=nothing');
  expect(source.problem).toBe('The lab has no scene nothing.');
  expect(source.status).toMatchObject({ isPlaying: true, setup: { nodes: 3 } });
});

test('nobody can act on a run of the simulation', async () => {
  const { source } = new Joined();
  await source.open('?run=7');
  expect(source.status?.run).toContain('clients');
  await expect(source.start('m1')).rejects.toBeInstanceOf(Refusal);
});

test('a master that was cut off does not stand for the log that went on without it', async () => {
  const joined = new Joined();
  const { source } = joined;
  await source.open('?nodes=3&leaders=any&seed=7');
  const { master: first } = await joined.until(isWell);
  await source.perform({ do: 'cut', node: first ?? '' });
  const { master: second, epoch } = await joined.until(({ master }) => master !== null && master !== first);
  const third = ['node-1', 'node-2', 'node-3'].find((id) => id !== first && id !== second) ?? '';
  const candidate = ({ nodes }: ClusterView) => nodes.find(({ id, role }) => id === second && role === 'master');
  await source.perform({ do: 'kill', node: third });
  await source.perform({ do: 'kill', node: second ?? '' });
  await source.perform({ do: 'start', node: second ?? '' });
  await joined.until((view) => candidate(view)?.holdsLock === true);
  await source.perform({ do: 'stop broker', losesData: false });
  const view = await joined.until((each) => candidate(each)?.holdsLock === false);
  expect(view.master).toBeNull();
  expect(view.epoch).toBeGreaterThanOrEqual(epoch);
});

describe('a rewind', () => {
  /** Sends an append with w=all, and notes whether it is discarded. */
  function send({ source }: Joined, id: string) {
    const onDiscarded = jest.fn();
    const onRevised = jest.fn();
    const outcome = source.append({ ...REQUEST, id }, new AbortController().signal, { onDiscarded, onRevised });
    return { outcome, onDiscarded, onRevised };
  }

  test('discards the appends after it, and another scene discards all', async () => {
    const joined = await wellCluster();
    const early = send(joined, 'early');
    const { atMs } = await joined.until(({ commit, waitingCount }) => commit === 1 && waitingCount === 0);
    await joined.until((view) => view.atMs > atMs + 100);
    const late = send(joined, 'late');
    await joined.until(({ commit, waitingCount }) => commit === 2 && waitingCount === 0);
    // A slider that is dragged seeks again while the first replay has hardly begun.
    await joined.source.call('seek', joined.view.atMs - 1);
    await joined.source.call('seek', atMs + 50);
    await joined.until(() => !joined.source.status.isSeeking);
    expect([early, late].map(({ onDiscarded }) => onDiscarded.mock.calls.length)).toEqual([0, 1]);
    await joined.source.open('?scene=gap');
    expect([early, late].map(({ onDiscarded }) => onDiscarded.mock.calls.length)).toEqual([1, 1]);
  });

  test('reopens an append whose answer it undoes, and ends the wait of one that it precedes', async () => {
    const joined = await wellCluster();
    await joined.source.setFaults('secondary-2', { delayMs: 1_000 });
    const sentAtMs = joined.view.atMs;
    const answered = send(joined, 'answered');
    await joined.until(({ commit, waitingCount }) => commit === 1 && waitingCount === 0);
    const waiting = send(joined, 'waiting');
    await joined.source.call('seek', sentAtMs + 500);
    await joined.until(() => !joined.source.status.isSeeking);
    expect(answered.onRevised.mock.calls).toEqual([[null]]);
    await expect(waiting.outcome).resolves.toMatchObject({ status: 'unknown' });
    await joined.source.perform({ do: 'kill', node: 'master' });
    expect(answered.onRevised).toHaveBeenLastCalledWith(expect.objectContaining({ status: 'unknown' }));
    expect(answered.onDiscarded).not.toHaveBeenCalled();
  });
});

test('a repeated append says so', async () => {
  const joined = await wellCluster();
  const first = joined.source.append(REQUEST, new AbortController().signal);
  await joined.until(({ commit, waitingCount }) => commit === 1 && waitingCount === 0);
  const again = joined.source.append(REQUEST, new AbortController().signal);
  const { atMs } = joined.view;
  await joined.until((view) => view.atMs > atMs + 500);
  expect([await first, await again]).toMatchObject([{ repeated: false }, { seq: 1, repeated: true }]);
});

test.each(['master', 'standby', 'any'])('with leaders=%s, healing cures a forgotten lock', async (leaders) => {
  const joined = new Joined();
  await joined.source.open(`?leaders=${leaders}`);
  await joined.source.call('setSlowMotion', false);
  const { master } = await joined.until(({ closed, quorum }) => closed === null && quorum.alive === 3);
  await joined.source.perform({ do: 'forget lock' });
  expect(joined.view.nodes.find(({ id }) => id === master).injected.word).toBe('Lock forgotten');
  const { atMs } = joined.view;
  const { closed } = await joined.until((view) => view.atMs > atMs + 10_000);
  // Only a lone master has nobody to take over.
  if (leaders === 'master') expect(closed).toMatchObject({ detail: expect.stringContaining('Heal all'), missing: [] });
  await joined.source.perform({ do: 'heal' });
  await joined.until((view) => view.closed === null && view.quorum.alive === 3 && !view.nodes.some((n) => n.injected));
  expect(joined.source.status.failure).toBeNull();
});

test('while all nodes are down, time stays where it is, and the last steps name the kills', async () => {
  const joined = await wellCluster();
  const { source } = joined;
  for (const node of ['master', 'secondary-1', 'secondary-2']) await source.perform({ do: 'kill', node });
  expect(joined.view.nodes.map(({ isVoter }) => isVoter)).toEqual([undefined, undefined, undefined]);
  const { nowMs } = source.status;
  await expect(source.call('step')).rejects.toThrow('Nothing more happens until you act');
  await expect(source.call('nextMessage', Number.MAX_SAFE_INTEGER)).rejects.toThrow('No node is sending');
  expect(source.status).toMatchObject({ nowMs, furthestMs: nowMs });
  expect(source.status.journal.slice(-2).map(({ text }) => text)).toEqual([
    'secondary-1 is killed.',
    'secondary-2 is killed.',
  ]);
  await source.start('master');
  await source.call('step');
});

test('at the end of its hour the lab says so, and returns to real time', async () => {
  const joined = new Joined();
  await joined.source.open('?nodes=1');
  await joined.source.perform({ do: 'kill', node: 'master' });
  await joined.source.call('setSpeed', 100_000);
  await joined.until(({ atMs }) => atMs === 3_600_000);
  expect(joined.source.status).toMatchObject({ isOver: true, speed: 1, limit: expect.stringContaining('one hour') });
  await joined.source.call('seek', 5_000);
  expect(joined.source.status).toMatchObject({ isOver: false, limit: null });
});

test('a stream has versions, and a conflict or a bad name is explained', async () => {
  const joined = await wellCluster();
  const append = async (fields: Partial<AppendRequest>) => {
    let hasEnded = false;
    const outcome = joined.source.append({ ...REQUEST, ...fields }, new AbortController().signal);
    outcome.then(
      () => (hasEnded = true),
      () => (hasEnded = true),
    );
    await joined.until(() => hasEnded);
    return outcome;
  };
  const first = { stream: 'orders', type: 'paid', expectedVersion: 0 };
  expect(await append(first)).toMatchObject({ status: 'acknowledged', version: 1 });
  expect(await joined.source.entries('master', 1, 1)).toMatchObject([{ stream: 'orders', type: 'paid', version: 1 }]);
  expect(await append({ ...first, id: 'b' })).toMatchObject({
    detail: 'Version conflict: stream "orders" is at version 1, but you expected 0.',
  });
  expect(await append({ id: 'c', stream: 'a b' })).toMatchObject({ detail: expect.stringMatching(/^stream must/) });
});

test.each([
  ['', ['Msg1', 'Msg2']],
  ['?scene=blocking&step=3', ['Msg1', 'Msg2', 'Msg3', 'Msg4']],
])('in "%s", entries that are sent before the master has synced get names of their own', async (address, messages) => {
  const joined = new Joined();
  const { source } = joined;
  await source.open(address);
  await source.call('setSlowMotion', false);
  await joined.until(isWell);
  await source.perform({ do: 'slow disk', node: 'master', ms: 500 });
  await Promise.all([source.call('sendEntry', 'a'), source.call('sendEntry', 'b')]);
  await joined.until(({ head }) => head === messages.length);
  expect((await source.entries('master', 1, 9)).map(({ message }) => message)).toEqual(messages);
});

describe('the lab advises no command of a real cluster', () => {
  const COMMAND = /rlog |POST |backup/;
  const lose = (...nodes: string[]) => [...nodes.map((node) => ({ do: 'lose disk', node })), { do: 'heal' }];

  test.each([
    [/has to force a new configuration\.$/, lose('secondary-1', 'secondary-2')],
    [/to force the log\.$/, lose('master', 'secondary-1')],
    [/bootstrap a new one\.$/, lose('master', 'secondary-1', 'secondary-2')],
    [
      /is full\.$/,
      [
        { do: 'fill disk', node: 'master', isFull: true },
        { do: 'load', perSecond: 10, w: 1 },
      ],
    ],
  ])('in the refusal %s', async (ending, acts) => {
    const joined = await wellCluster();
    for (const act of acts) await joined.source.perform(act);
    const { closed } = await joined.until((view) => ending.test(view.closed?.detail ?? ''));
    const outcome = await joined.source.append(REQUEST, new AbortController().signal);
    expect(closed.detail).not.toMatch(COMMAND);
    expect(outcome).toMatchObject({ status: 'refused', detail: closed.detail });
  });

  test('in "What if"', async () => {
    const { source } = await wellCluster();
    expect((await source.whatIf(['secondary-1', 'secondary-2'])).why).toContain('until an operator forces it.');
  });
});

test('another cluster also discards an append that the lab could not perform', async () => {
  const { source } = await wellCluster();
  const progress = { onDiscarded: jest.fn(), onRevised: jest.fn() };
  const tooLong = { ...REQUEST, message: 'x'.repeat(10_001) };
  await expect(source.append(tooLong, new AbortController().signal, progress)).rejects.toBeInstanceOf(Refusal);
  expect(progress.onDiscarded).not.toHaveBeenCalled();
  await source.open('?nodes=5');
  expect(progress.onDiscarded).toHaveBeenCalledTimes(1);
});
