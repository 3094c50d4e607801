import type { Trim, TrimOptions } from '#master/core/events';
import { Retention, type RetentionBounds } from '#master/retention/retention';
import { VoterClocks } from '#master/retention/voter-clocks';
import { LogOutline } from '#protocol/log/outline';
import { entryRecord } from '#protocol/record';
import { repairingFault } from '#storage/storage-fault';

const HOUR = 3_600_000;

interface Change {
  readonly first?: number;
  readonly commit?: number;
  /** Of the master; the entries have epoch 1. */
  readonly epoch?: number;
  readonly voters?: readonly string[];
  readonly canTrim?: false;
  readonly fullNodes?: readonly string[];
  /** Ages of entries in hours; those of the others are 101 − seq. */
  readonly ages?: Readonly<Record<number, number>>;
  /** Hours since the log was restored from a backup. */
  readonly restored?: number;
  /** Seq of an entry that awaits its repair. */
  readonly damaged?: number;
}

const agoOf = (hours: number) => new Date(Date.now() - hours * HOUR).toISOString();

/** A log of 100 entries behind an epoch record, in files of 20 records. */
function logOf({ ages = {}, restored, damaged = 101, epoch = 2, voters = ['m'], ...change }: Change) {
  const outline = new LogOutline();
  const restoredAt = restored === undefined ? {} : { restoredAt: agoOf(restored) };
  const control = { control: 'epoch', reign: 'r', node: 'm', store: 's', ...restoredAt } as const;
  outline.append({ index: 1, epoch: 1, seq: 0, control });
  for (let seq = 1; seq <= 100; seq += 1) outline.append({ index: seq + 1, epoch: 1, seq, control: null });
  outline.append({
    index: 102,
    epoch: 1,
    seq: 100,
    control: { control: 'members', voters: voters.map((node) => ({ node, store: 's' })), members: [] },
  });
  const dropPoints = [20, 40, 60, 80].map((index) => ({ index, bytesAfter: (100 - index) * 10 }));
  const view = {
    canTrim: true,
    fullNodes: [],
    first: 1,
    head: 100,
    commit: 100,
    outline,
    epoch: { epoch, reign: 'r' },
    ...change,
  };
  const entry = (seq: number) => {
    const ts = agoOf(ages[seq] ?? 101 - seq);
    return entryRecord(seq + 1, { seq, epoch: 1, id: `i${seq}`, ts, message: '' }).bytes;
  };
  // Few at once, as the reader does it with long entries.
  const read = async ({ from, to }: { from: number; to: number }) => {
    if (from === damaged) throw repairingFault('an entry is damaged');
    const last = from < damaged ? Math.min(to, damaged - 1) : to;
    return Array.from({ length: Math.min(7, last - from + 1) }, (_, at) => entry(from + at));
  };
  return {
    node: 'm',
    store: { dropPoints, indexKeeping: (bytes: number) => 100 - bytes / 10 },
    reader: { read },
    view,
  };
}

function retentionOf(bounds: Partial<RetentionBounds>, change: Change = {}) {
  const trims: number[] = [];
  const records: number[] = [];
  const purges: number[] = [];
  const log = logOf(change);
  const trim = jest.fn(async (first: number, options?: TrimOptions): Promise<Trim> => {
    if (options?.purge) purges.push(first);
    if (!options?.isUnrecorded) records.push(first);
    else if (first > log.view.first) trims.push(first);
    log.view.first = first;
    return { outcome: 'done', first };
  });
  const clocks = new VoterClocks();
  const all = { entries: null, bytes: null, ageMs: null, ids: null, ...bounds };
  const trace = jest.fn();
  const retention = new Retention({ bounds: all, ...log, clocks, trim, trace });
  return { trace, retention, trim, trims, records, purges, clocks };
}

async function trimmed(bounds: Partial<RetentionBounds>, change?: Change): Promise<number | null> {
  const { retention, trims } = retentionOf(bounds, change);
  await retention.check();
  return trims[0] ?? null;
}

test.each([
  ['as many entries as are kept at least', { entries: 50 }, 40],
  ['exactly as many', { entries: 61 }, 40],
  ['one more', { entries: 62 }, 20],
  ['more than there are', { entries: 1_000 }, null],
  ['as many bytes', { bytes: 400 }, 60],
  ['an age', { ageMs: 50.5 * HOUR }, 51],
  ['an age that only the first entry has', { ageMs: 99.5 * HOUR }, 2],
  ['an age that all have', { ageMs: 0.5 * HOUR }, 101],
  ['the smallest part', { bytes: 400, entries: 61, ageMs: 50 * HOUR }, 60],
  ['everything', {}, null],
])('with %s: %j the log begins at %j', async (_, bounds, before) => {
  expect(await trimmed(bounds)).toBe(before);
});

test('nothing is trimmed that frees nothing, that is not committed, or that another master leads', async () => {
  expect(await trimmed({ entries: 50 }, { first: 40 })).toBeNull();
  expect(await trimmed({ entries: 50 }, { commit: 30 })).toBe(20);
  expect(await trimmed({ ageMs: 50.5 * HOUR }, { commit: 30 })).toBe(31);
  expect(await trimmed({ entries: 50, ageMs: 50.5 * HOUR }, { canTrim: false })).toBeNull();
});

test('while any disk is full, entries and bytes are trimmed wherever the files of the master end', async () => {
  const fullNodes = ['secondary-1'];
  expect(await trimmed({ entries: 5 }, { fullNodes })).toBe(96);
  expect(await trimmed({ bytes: 50 }, { fullNodes })).toBe(95);
  expect(await trimmed({ entries: 5 }, { fullNodes, commit: 90 })).toBe(91);
});

test('a refusal is reported until a trim succeeds', async () => {
  const { retention, trim } = retentionOf({ entries: 50 });
  trim.mockResolvedValueOnce({ outcome: 'not-known', nodes: ['secondary-2'] });
  await retention.check();
  expect(retention.obstacles).toEqual([expect.stringContaining('blocked by secondary-2')]);
  await retention.check();
  expect(retention.obstacles).toEqual([]);
});

test.each([1, -1_000])('an entry among older ones that is %i hours old delays the trim', async (hours) => {
  expect(await trimmed({ ageMs: 50.5 * HOUR }, { ages: { 30: hours } })).toBe(30);
});

test('the entries of a restored log are as old as the restore', async () => {
  expect(await trimmed({ ageMs: 50.5 * HOUR }, { restored: 50 })).toBeNull();
  expect(await trimmed({ ageMs: 50.5 * HOUR }, { restored: 51 })).toBe(51);
  expect(await trimmed({ ageMs: 50.5 * HOUR, entries: 61 }, { restored: 1 })).toBe(40);
});

test('clocks that were set trim nothing, and operators are told', async () => {
  const { retention, trims, clocks } = retentionOf({ ageMs: 200 * HOUR });
  await retention.check();
  expect(retention.warnings).toEqual([]);
  jest.spyOn(Date, 'now').mockReturnValue(Date.now() + 1_000 * HOUR);
  await retention.check();
  jest.restoreAllMocks();
  expect(trims).toEqual([]);
  expect(clocks.stepMs).toBeGreaterThan(999 * HOUR);
  expect(retention.warnings).toEqual([expect.stringMatching(/were set 36000\d\d s forward.*restart this node$/)]);
});

test('it looks every ten seconds until it is stopped, and records a trim that frees a file', async () => {
  jest.useFakeTimers();
  const { retention, trims, records } = retentionOf({ entries: 50 });
  retention.start();
  await jest.advanceTimersByTimeAsync(10_000);
  expect([trims, records]).toEqual([[40], [40]]);
  retention.stop();
  expect(jest.getTimerCount()).toBe(0);
  jest.useRealTimers();
});

test.each([
  ['has free space', [], 9 + 4 * 29],
  ['is full', ['m'], 30 * 24 * 60],
])(
  'in 30 days of freeing a file each minute, a log whose disk %s writes few trim records',
  async (_, fullNodes, count) => {
    jest.useFakeTimers();
    const log = logOf({ fullNodes });
    let records = 0;
    const trim = async (first: number, options?: TrimOptions): Promise<Trim> => {
      if (!options?.isUnrecorded) records += 1;
      return { outcome: 'done', first };
    };
    const bounds = { entries: 50, bytes: null, ageMs: null, ids: null };
    const retention = new Retention({ bounds, ...log, clocks: new VoterClocks(), trim, trace: jest.fn() });
    for (let minute = 0; minute < 30 * 24 * 60; minute += 1) {
      await retention.check();
      jest.advanceTimersByTime(60_000);
    }
    jest.useRealTimers();
    expect(Math.abs(records - count)).toBeLessThan(5);
  },
);

describe('a quiet log', () => {
  beforeEach(() => jest.useFakeTimers());
  afterEach(() => jest.useRealTimers());

  test('expires within a look, without a record, and is purged a tenth of the age later', async () => {
    const { retention, trims, records, purges } = retentionOf({ ageMs: 600_000 }, { epoch: 1, first: 90 });
    retention.start();
    await jest.advanceTimersByTimeAsync(600_000);
    expect([trims, purges]).toEqual([[], [90]]);
    await jest.advanceTimersByTimeAsync(10_000);
    expect([trims, purges]).toEqual([[101], [90]]);
    await jest.advanceTimersByTimeAsync(60_000);
    expect([trims, purges, records]).toEqual([[101], [90, 101], []]);
  });

  test('goes on expiring while a trim record waits for a quorum', async () => {
    const { retention, trim, trims } = retentionOf({ entries: 50, ageMs: 60_000 }, { epoch: 1 });
    const answer = trim.getMockImplementation();
    trim.mockImplementation((first, options) =>
      options === undefined ? new Promise(() => undefined) : answer(first, options),
    );
    retention.start();
    await jest.advanceTimersByTimeAsync(70_000);
    expect(trims).toEqual([40, 101]);
  });
});

describe('wrong clocks', () => {
  const YEAR = 365 * 24;
  beforeEach(() => jest.useFakeTimers());
  afterEach(() => jest.useRealTimers());

  test.each([YEAR, -YEAR])('own entries that seem %i hours old expire after exactly the period', async (hours) => {
    const ages = Object.fromEntries(Array.from({ length: 100 }, (_, at) => [at + 1, hours]));
    const { retention, trims } = retentionOf({ ageMs: HOUR }, { epoch: 1, ages });
    retention.start();
    await jest.advanceTimersByTimeAsync(HOUR);
    expect(trims).toEqual([]);
    await jest.advanceTimersByTimeAsync(60_000);
    expect(trims).toEqual([101]);
    expect(retention.warnings).toEqual([]);
  });

  test.each([
    [{ ages: { 1: -YEAR } }, /^entry 1 is dated .*, in the future/],
    [{ ages: { 1: 0.5 } }, /^entry 1 is dated .*, later than expired entries/],
    [{ restored: -YEAR }, /^the restore is dated .*, in the future/],
  ])('after a failover, %j is reported once and delays retention by one period', async (change, warning) => {
    const { retention, trims, trace } = retentionOf({ ageMs: HOUR }, change);
    await retention.check();
    await retention.check();
    expect(trims).toEqual([]);
    expect(retention.warnings).toEqual([expect.stringMatching(warning)]);
    jest.advanceTimersByTime(HOUR + 1);
    await retention.check();
    expect(trims).toEqual([101]);
    expect(trace.mock.calls).toEqual([
      ['warn', 'retention.clock-fault', { reason: expect.stringMatching(warning) }],
      ['info', 'retention.clocks-ok', {}],
    ]);
  });

  test.each([
    [YEAR, 'ahead of'],
    [-YEAR, 'behind'],
  ])('a voter that is off by %i hours is named and does not change the trim', async (hours, direction) => {
    jest.useRealTimers();
    const { retention, trims, clocks } = retentionOf({ ageMs: 50.5 * HOUR }, { voters: ['m', 'a', 'b'] });
    clocks.record('a', Date.now(), performance.now());
    clocks.record('b', Date.now() + hours * HOUR, performance.now());
    await retention.check();
    expect(trims).toEqual([51]);
    expect(retention.warnings).toEqual([expect.stringContaining(`b is 525600 min ${direction} that of m`)]);
  });
});

test('a damaged entry counts as young, and holds up neither the entries before it nor the other bounds', async () => {
  expect(await trimmed({ ageMs: 50.5 * HOUR }, { damaged: 10 })).toBe(10);
  expect(await trimmed({ ageMs: 50.5 * HOUR, entries: 50 }, { damaged: 10 })).toBe(40);
});

test.each([
  [{ damaged: 10 }, [expect.stringContaining('blocks retention at entry 10')]],
  [{ damaged: 90 }, []],
  [{ damaged: 1, epoch: 1 }, []],
])('with %j, the losses of retention are %j', async (change, losses) => {
  const { retention } = retentionOf({ ageMs: 50.5 * HOUR }, change);
  await retention.check();
  expect(retention.losses).toEqual(losses);
});
