import { LARGE_LOG, ON_THREE_BROKERS, OTHER_BUILD } from '#bench/peers/peer';
import { buildRatiosOf, peerRowsOf, ratiosOf } from '#bench/peers/ratios';
import { peersFacts, peersNotes, peersParts, peersTable, threeBrokersTables } from '#bench/peers/report';

const round = (factor) => ({ one: factor, single: 1_000 * factor, bulk: 20_000 * factor });
const access = (name, ...factors) => ({ name, durable: 'synced', rounds: factors.map(round) });

const ours = {
  title: 'ours',
  version: '1',
  configuration: 'w=2.',
  accesses: [access('HTTP', 1, 4, 2), access('client library', 10)],
};
const postgres = { title: 'PostgreSQL', version: '15', accesses: [access('pg', 2.5)], missing: 'it stopped answering' };
const absent = { title: 'etcd', accesses: [], missing: 'it is not installed' };
const run = {
  at: '2026-01-02T03:04:05.000Z',
  isQuick: false,
  machine: '2 × a processor',
  load: [0.1, 2.5] as const,
  secondsEach: 10,
  syncMs: [0.2, 0.3, 0.2],
  systems: [ours, absent, postgres],
};

describe('the ratios to PostgreSQL', () => {
  it('are medians of the ratios of the rounds, for the loads that both sides ran', () => {
    const theirs = { ...postgres, accesses: [access('pg', 2, 1, 4)] };
    expect(ratiosOf([ours, absent, theirs]).map(({ id, ratio, lessIsBetter }) => [id, ratio, lessIsBetter])).toEqual([
      ['bulk', 5, undefined],
      ['bulk-http', 0.5, undefined],
      ['append', 5, undefined],
      ['append-http', 0.5, undefined],
      ['append-one', 5, true],
      ['append-one-http', 0.5, true],
    ]);
  });

  it('compare the large log with the usual one, and show a rate of 0 as a loss', () => {
    const reading = (title, read) => ({ title, accesses: [{ ...access('client library'), rounds: [{ read }] }] });
    const ratiosWith = (large) => ratiosOf([reading('ours', 500), reading(LARGE_LOG, large)]);
    expect(ratiosWith(400)).toMatchObject([{ id: 'read-large', value: 400, ratio: 0.8, limit: { value: 500 } }]);
    expect(ratiosWith(0)).toMatchObject([{ id: 'read-large', ratio: 0 }]);
  });

  it('are none if a side was not measured or never answered', () => {
    expect(ratiosOf([{ ...ours, accesses: [] }, postgres])).toEqual([]);
    expect(ratiosOf([ours, absent])).toEqual([]);
    expect(ratiosOf([ours, { ...postgres, accesses: [access('pg', 0)] }])).toEqual([]);
  });
});

it('the ratios to another build include the CPU time per call', () => {
  const build = (title, read, cpu) => ({
    title,
    accesses: [{ name: 'client library', rounds: [{ read, 'read cpu': cpu }] }],
  });
  expect(buildRatiosOf([build('ours', 600, 200), build(OTHER_BUILD, 300, 250)])).toMatchObject([
    { id: 'read', ratio: 2 },
    { id: 'read-cpu', ratio: 0.8, lessIsBetter: true },
  ]);
});

describe('the rows of a comparison', () => {
  const idsOf = (rows, hasLargeLog = false) => peerRowsOf({ rows, hasLargeLog }).map(({ id }) => id);

  it('are those that are named; the large log brings the row that it is compared with', () => {
    expect(idsOf([])).toHaveLength(24);
    expect(idsOf(['bulk-http', 'update'])).toEqual(['update', 'bulk-http']);
    expect(idsOf(['update'], true)).toEqual(['read', 'update', 'read-large']);
  });

  it('refuse an unknown name, and list the known ones', () => {
    expect(() => idsOf(['single'])).toThrow('no row of --peers is named single; there are read, read-unconfirmed');
  });
});

describe('the comparison with peers', () => {
  it("judges each node's peak memory, and says where our client batches", () => {
    const systems = [{ ...ours, peakRssMiB: { master: 201, second: 200 } }, postgres];
    const text = peersParts({ ...run, systems }).join('\n');
    expect(text).toMatch(/peak RSS of master .* 201 MiB .* SHORT/);
    expect(text).toMatch(/peak RSS of second .* 200 MiB .* goal/);
    expect(text).toContain('`append()`, 64 callers †');
    expect(text).toContain('† Our client library can combine concurrent calls');
  });

  it('shows the median of the rounds', () => {
    const [, , first] = peersTable(run).replace(/ +/g, ' ').split('\n');
    expect(first).toBe('| ours 1 | HTTP | 2 | 2,000 | 40,000 | synced |');
  });

  it('says how each was configured, and what is missing', () => {
    expect(peersNotes(run).split('\n')).toEqual([
      '* **ours.** w=2.',
      '* **etcd.** Not measured: it is not installed.',
      '* **PostgreSQL.** Rounds are missing: it stopped answering.',
    ]);
  });

  it('says when and where it was measured, and what the disk asked for', () => {
    expect(peersFacts(run)).toContain('2026-01-02, 2 × a processor; system load 0.1 at the start, 2.5 at the end');
    expect(peersFacts(run)).toContain('Medians of 3 rounds, 10 s for each number');
    expect(peersFacts(run)).toContain('0.2, 0.3, 0.2 ms');
  });
});

it('three brokers are compared with one, for each type of queue', () => {
  const cluster = (title, ...factors) => ({ title, accesses: [access('client library', ...factors)] });
  const { quorum, classic } = ON_THREE_BROKERS;
  const systems = [cluster('ours', 4, 4, 4), cluster(quorum, 1, 2, 3), cluster(classic, 4, 4, 8)];
  const [table] = threeBrokersTables({ ...run, systems });
  expect(table).toMatch(/`append\(\)`, 64 callers † +\| 0\.50 \(0\.25–0\.75\) +\| 1\.00 \(1\.00–2\.00\)/);
  expect(table).toMatch(/one caller, p50 +\| 2\.00 \(1\.33–4\.00\) +\| 1\.00 \(0\.50–1\.00\)/);
  expect(threeBrokersTables(run)).toEqual([]);
});
