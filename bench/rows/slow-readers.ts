/**
 * Measures what slow readers cost a fast reader, a small read and each other. Each scenario has a sole master
 * of its own. The kernel's buffers on loopback hide megabytes of a slow reader's backlog, so
 * bench/README.md shows how to run the row with small ones.
 */
import { once } from 'node:events';
import { get, request as httpRequest, type IncomingMessage } from 'node:http';
import { setTimeout as pause } from 'node:timers/promises';
import type { BenchNode } from '../cluster';
import { digits } from '../digits';
import { appendAll, MEGABYTE_ENTRY } from '../load/fill';
import { type Pace, PacedReader, takeAtPace } from '../load/paced-reader';
import type { BenchContext, Row, RowResult } from '../row';

/** A wait is given up after this time, and then reported with this value. */
const BOUND_S = 30;
/** The time in which a crowd fills its sockets' buffers. */
const SETTLE_MS = 3_000;
const LARGE_ENTRIES = 60;
const FAST_TAIL: Pace = { bytesPerSecond: Number.POSITIVE_INFINITY, isTail: true };
const SLOW_BYTES_PER_SECOND = 200_000;
/** A link of 400 kbit/s. */
const SLOWEST_BYTES_PER_SECOND = 50_000;
/** The reads and the tails of `probesInCrowd` each stay below `MAX_READERS`. */
const PROBED_CROWD = 1_800;
const PROBING_S = 15;
const PROBE_PAUSE_MS = 100;

/** A sole master, and the readers that a scenario has opened at it. */
class Scene {
  private readonly readers: PacedReader[] = [];

  constructor(readonly node: BenchNode) {}

  /** Opens readers of the whole log. Their filter selects every entry, and keeps them from sharing chunks. */
  open(count: number, pace: Pace): PacedReader[] {
    const url = `${this.node.url}/messages?${pace.isTail ? 'prefix=order-' : 'committed=true'}`;
    const readers = Array.from({ length: count }, () => new PacedReader(url, 1, pace));
    this.readers.push(...readers);
    return readers;
  }

  /** Resolves with the seconds in which a new reader gets this many entries. */
  timeNew(pace: Pace, entries: number): Promise<number> {
    return secondsOf(Promise.all(this.open(1, pace).map((reader) => reader.until(entries))));
  }

  appendLarge(): Promise<void> {
    return appendAll(this.node, LARGE_ENTRIES, () => ({ stream: 'order-1', message: MEGABYTE_ENTRY }));
  }

  close(): void {
    for (const reader of this.readers) reader.close();
  }
}

type Scenario = (scene: Scene) => Promise<readonly Omit<RowResult, 'id'>[]>;

const SCENARIOS: Readonly<Record<string, Scenario>> = {
  burst: (scene) =>
    behindTails(scene, '400 tails at 50 kB/s', { count: 400, rate: SLOWEST_BYTES_PER_SECOND, entries: 10_000 }, () =>
      appendAll(scene.node, 10_000, (at) => ({ stream: `order-${at % 100}`, message: 'x'.repeat(1_000) })),
    ),
  large: (scene) =>
    behindTails(scene, '90 tails at 200 kB/s', { count: 90, rate: SLOW_BYTES_PER_SECOND, entries: LARGE_ENTRIES }, () =>
      scene.appendLarge(),
    ),
  stalled: (scene) => behindDownloads(scene, '200 stalled reads', 200, 0),
  downloads: (scene) => behindDownloads(scene, '40 reads at 200 kB/s', 40, SLOW_BYTES_PER_SECOND),
  alone: async (scene) => {
    await scene.appendLarge();
    const slowTail = { bytesPerSecond: SLOWEST_BYTES_PER_SECOND, isTail: true };
    const [seconds, backupSeconds] = await Promise.all([scene.timeNew(slowTail, 1), backupLifetime(scene.node)]);
    return [
      timeRow('a tail at 50 kB/s passes an entry of 1 MB', seconds, 25),
      { title: `a backup at 50 kB/s lasts, of ${BOUND_S} s`, value: backupSeconds, unit: 's' },
    ];
  },
  'crowd-90': (scene) => crowdProgress(scene, 90),
  'crowd-200': (scene) => crowdProgress(scene, 200),
};

export const slowReaders = rowOf('slow-readers', 'slow readers', SCENARIOS);

export const crowdProbes = rowOf('crowd-probes', 'probes in a crowd of slow readers', {
  patient: (scene) => probesInCrowd(scene, 'that reconnect if they are cut off', false),
  impatient: (scene) => probesInCrowd(scene, `that also reconnect every ${PROBING_S} s`, true),
});

function rowOf(id: string, title: string, scenarios: Readonly<Record<string, Scenario>>): Row {
  return {
    id,
    title,
    async measure(context) {
      const rows: RowResult[] = [];
      for (const [name, scenario] of Object.entries(scenarios)) {
        context.say(name);
        const results = await onSoleMaster(context, scenario);
        rows.push(...results.map((result, at) => ({ id: `${id}-${name}-${at + 1}`, ...result })));
      }
      return { rows };
    },
  };
}

async function onSoleMaster(context: BenchContext, scenario: Scenario): ReturnType<Scenario> {
  const cluster = await context.newCluster(0, {}, { isCold: true });
  const scene = new Scene(cluster.master);
  try {
    const notes = (): string[] => [`peak RSS ${Math.round(cluster.master.peakRssBytes() / 2 ** 20)} MiB`];
    return (await scenario(scene)).map((result) => ({ ...result, notes: [...(result.notes ?? []), ...notes()] }));
  } finally {
    scene.close();
    await cluster.stop();
  }
}

/**
 * A burst of appends puts idle slow tails behind. One fast tail runs among them, and another starts later.
 */
async function behindTails(
  scene: Scene,
  crowd: string,
  { count, rate, entries }: { readonly count: number; readonly rate: number; readonly entries: number },
  burst: () => Promise<void>,
): ReturnType<Scenario> {
  scene.open(count, { bytesPerSecond: rate, isTail: true });
  const running = scene.open(1, FAST_TAIL);
  await pause(SETTLE_MS);
  await burst();
  const [runningSeconds, newSeconds] = await Promise.all([
    secondsOf(Promise.all(running.map((reader) => reader.until(entries)))),
    pause(SETTLE_MS).then(() => scene.timeNew(FAST_TAIL, entries)),
  ]);
  return [timeRow(`${crowd}: a running fast tail`, runningSeconds), timeRow(`${crowd}: a new fast tail`, newSeconds)];
}

async function behindDownloads(scene: Scene, crowd: string, count: number, rate: number): ReturnType<Scenario> {
  await scene.appendLarge();
  scene.open(count, { bytesPerSecond: rate, isTail: false });
  await pause(SETTLE_MS);
  const [smallSeconds, largeSeconds] = await Promise.all([
    secondsOf(smallRead(scene.node)),
    scene.timeNew({ ...FAST_TAIL, isTail: false }, LARGE_ENTRIES),
  ]);
  return [timeRow(`${crowd}: a small read`, smallSeconds), timeRow(`${crowd}: a fast read of 60 MB`, largeSeconds)];
}

/** Counts the entries of 1 MB that a crowd of slow tails gets, and times a fast tail meanwhile. */
async function crowdProgress(scene: Scene, count: number): ReturnType<Scenario> {
  await scene.appendLarge();
  const crowd = scene.open(count, { bytesPerSecond: SLOW_BYTES_PER_SECOND, isTail: true });
  const fast = pause(SETTLE_MS).then(() => scene.timeNew(FAST_TAIL, LARGE_ENTRIES));
  await pause(BOUND_S * 1_000);
  const counts = crowd.map(({ entries }) => entries);
  const cuts = crowd.reduce((sum, reader) => sum + reader.cuts, 0);
  const title = `${count} reconnecting tails at 200 kB/s`;
  return [
    {
      title: `${title}: entries of 1 MB in ${BOUND_S} s`,
      value: counts.reduce((sum, each) => sum + each),
      unit: 'entries',
      notes: [`the fewest for one tail: ${Math.min(...counts)}`, `${cuts} responses were cut off`],
    },
    timeRow(`${title}: a new fast tail`, await fast),
  ];
}

/** Times probes and appends, each on a new connection, among slow reads and tails of large entries. */
async function probesInCrowd(scene: Scene, habit: string, isImpatient: boolean): ReturnType<Scenario> {
  await scene.appendLarge();
  const crowd = [true, false].flatMap((isTail) =>
    scene.open(PROBED_CROWD / 2, { bytesPerSecond: SLOWEST_BYTES_PER_SECOND, isTail }),
  );
  await pause(SETTLE_MS);
  const startMs = performance.now();
  let reconnected = 0;
  const reconnectDue = (): void => {
    const due = (crowd.length * (performance.now() - startMs)) / (PROBING_S * 1_000);
    for (; reconnected < due; reconnected += 1) crowd[reconnected % crowd.length]?.reconnect();
  };
  const timer = isImpatient ? setInterval(reconnectDue, PROBE_PAUSE_MS) : undefined;
  const [livez, append] = await Promise.all([
    slowestOf(`${scene.node.url}/livez`),
    slowestOf(`${scene.node.url}/messages`, '{"message":"probe"}'),
  ]).finally(() => clearInterval(timer));
  const title = `${PROBED_CROWD} readers at 50 kB/s ${habit}`;
  const notes = [`${crowd.reduce((sum, { cuts }) => sum + cuts, 0)} responses were cut off`];
  return [
    { ...timeRow(`${title}: the slowest /livez`, livez, 1), notes },
    timeRow(`${title}: the slowest append`, append, 1),
  ];
}

/** Repeats a request for `PROBING_S`, and resolves with the seconds of the slowest. A body makes it a POST. */
async function slowestOf(url: string, body?: string): Promise<number> {
  const ask = async (): Promise<void> => {
    const post = { method: 'POST', headers: { 'Content-Type': 'application/json' } };
    const request = httpRequest(url, { agent: false, ...(body === undefined ? {} : post) }).end(body);
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    await once(response.resume(), 'end');
    if ((response.statusCode ?? 0) >= 300) throw new Error(`${url} was answered ${response.statusCode}`);
  };
  let slowest = 0;
  for (const endMs = performance.now() + PROBING_S * 1_000; performance.now() < endMs; await pause(PROBE_PAUSE_MS))
    slowest = Math.max(slowest, await secondsOf(ask()));
  return slowest;
}

/** Makes the read with which `update()` begins, until the node accepts it or the wait is given up. */
async function smallRead({ url }: BenchNode): Promise<void> {
  for (const endMs = performance.now() + BOUND_S * 1_000; performance.now() <= endMs; await pause(100)) {
    const response = await fetch(`${url}/stream-pages?stream=empty&committed=true&linearizable=true`);
    await response.arrayBuffer();
    if (response.ok) return;
  }
}

/** Resolves with the seconds until the node cuts off a slow backup. */
async function backupLifetime({ url }: BenchNode): Promise<number> {
  const request = get(`${url}/backup`, { agent: false });
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  takeAtPace(response, SLOWEST_BYTES_PER_SECOND, () => undefined);
  const seconds = await secondsOf(new Promise((resolve) => response.once('close', resolve)));
  request.destroy();
  return seconds;
}

async function secondsOf(work: Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await Promise.race([work, pause(BOUND_S * 1_000, undefined, { ref: false })]);
  return Math.min(digits((performance.now() - startMs) / 1_000), BOUND_S);
}

function timeRow(title: string, seconds: number, goal = 5): Omit<RowResult, 'id'> {
  const notes = seconds === BOUND_S ? [`given up after ${BOUND_S} s`] : [];
  return { title, value: seconds, unit: 's', lessIsBetter: true, floor: goal + 4, goal, notes };
}
