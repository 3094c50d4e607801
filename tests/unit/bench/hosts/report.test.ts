import { type HostRowResult, hostsSummary, hostsTable } from '#bench/hosts/report';
import { longestGap } from '#tests/support/hosts/steady-load';

function cells(row: Partial<HostRowResult>) {
  const whole: HostRowResult = {
    id: 'a',
    title: 'a',
    group: 'faults',
    floor: 3,
    goal: 1.5,
    samples: [],
    failures: [],
    ...row,
  };
  const line = hostsTable([whole], { withTargets: true }).split('\n')[2] ?? '';
  return line
    .split('|')
    .slice(2, -1)
    .map((cell) => cell.trim());
}

test.each([
  ['between two acks', [10, 20, 90, 95], 70],
  ['before the first ack', [-5, 80, 90], 80],
  ['after the last ack', [10, 20, 150], 80],
  ['without any ack', [], 100],
])('the longest gap is found %s', (_, times, gap) => {
  expect(longestGap(times, { from: 0, to: 100 })).toBe(gap);
});

test('an outage is judged by its worst time, also at the return', () => {
  const samples = [
    { downMs: 1000, backMs: 100 },
    { downMs: 1200, backMs: 3100 },
  ];
  expect(cells({ samples })).toEqual(['1.10 s (1.20)', '1.60 s (3.10)', '2', '3 / 1.5', 'SHORT']);
});

test('a row with a failed repetition shows no time', () => {
  const row = { samples: [{ downMs: 100, backMs: 100 }], failures: ['no ack'] };
  expect(cells(row)).toEqual(['failed in 1 of 2 runs', '', '1', '3 / 1.5', 'SHORT']);
});

test('hangs are judged by the ratio of their medians', () => {
  const samples = [1000, 1500, 9000].map((ownMs) => ({ ownMs, etcdMs: 1250, etcdVersion: '3.4' }));
  expect(cells({ group: 'hung', floor: 1.5, goal: 1, samples })).toEqual([
    '1.50 s (etcd 3.4: 1.25 s)',
    '',
    '3',
    '1.5 / 1',
    'floor',
  ]);
});

test("the docs show a secondary's host beside the master's, a failure too", () => {
  const row = (title: string, downMs: number, failures: string[] = []) => {
    return {
      id: title,
      title,
      group: 'faults',
      floor: 3,
      goal: 1,
      samples: [{ downMs, backMs: 0 }],
      failures,
    } as const;
  };
  const rows = [
    row("loss of the master's host", 1_400),
    row("loss of a secondary's host", 60, ['x']),
    row('stop', 200),
  ];
  expect(hostsSummary(rows).join('\n').replace(/ +/g, ' ').split('\n').slice(2)).toEqual([
    "| loss of the master's host | 1.40 s | failed in 1 of 2 runs | 1 |",
    '| stop | 0.20 s | | 1 |',
  ]);
});

test('the docs show a hang only as its speed against etcd, and leave out the overload', () => {
  const samples = [1000, 1500, 9000].map((ownMs) => ({ ownMs, etcdMs: 1200, etcdVersion: '3.4' }));
  const hang = { id: 'hang', title: 'hang', group: 'hung', floor: 1, goal: 1, samples, failures: [] } as const;
  const overload = { ...hang, title: 'overload', group: 'overload' } as const;
  const rows = [hang, { ...hang, title: 'failed hang', failures: ['no ack'] }, overload];
  expect(hostsSummary(rows).join('\n').replace(/ +/g, ' ').split('\n').toSpliced(1, 1)).toEqual([
    '| Fault | Speed against etcd 3.4 | Runs |',
    '| hang | 0.80 | 3 |',
    '| failed hang | failed in 1 of 4 runs | 3 |',
  ]);
});

test.each([
  [[], 'old: 2.00 s, ratio 0.50'],
  [['no ack'], 'old: failed in 1 of 2 runs'],
])('another build with the failures %j is shown as "%s"', (failures, cell) => {
  const other = { name: 'old', samples: [{ downMs: 2000, backMs: 0 }], failures };
  expect(cells({ samples: [{ downMs: 1000, backMs: 0 }], other }).at(-1)).toBe(cell);
});
