import { aheadOf, type Examined, metricIn } from '#cli/cluster/doctor/examine';
import { judge } from '#cli/cluster/doctor/judge';

const GIBIBYTE = 2 ** 30;

function node(name: string, health: object = {}, more: Partial<Examined> = {}): Examined {
  const role = name === 'master' ? 'master' : 'secondary';
  const broker = { connected: true, blocked: false };
  const whole = { node: name, role, status: 'ok', epoch: 1, head: 4, log: 'a1', version: '1.0.0', broker, ...health };
  const disk = { freeBytes: 9 * GIBIBYTE, freeBytesMin: GIBIBYTE / 4 };
  return {
    name,
    url: `http://${name}`,
    trouble: '',
    health: whole,
    logName: 'rlog',
    disk,
    aheadMs: 80,
    ...more,
  } as Examined;
}

const faultsOf = (...nodes: readonly Examined[]) =>
  judge(nodes).flatMap(({ check, result, says }) => (result === 'ok' ? [] : [`${check} ${result}: ${says}`]));

it('says of each check that all is well', () => {
  const findings = judge([node('master'), node('a')]);
  expect(findings.map(({ check, result }) => [check, result])).toEqual(
    ['nodes', 'log', 'state', 'broker', 'clock', 'version', 'disk'].map((check) => [check, 'ok']),
  );
  expect(findings.at(-1)?.says).toContain('9.0 GiB');
});

it('names the holders of a log beside empty nodes, and invents no disk for nodes in memory', () => {
  const findings = judge([node('master', { log: null }, { disk: null }), node('a', {}, { disk: null })]);
  expect(findings[1]?.says).toBe('The log a1 is on a; the other nodes are empty.');
  expect(findings.at(-1)?.says).toBe('No node reports a disk.');
});

it.each<[string, Examined[], string]>([
  ['a silent node', [node('master'), { ...node('a'), health: null, trouble: 'gone' }], 'nodes fault: a: gone.'],
  [
    'a silent node whose name is a word of the reason',
    [node('master'), { ...node('b'), name: 'gone', health: null, trouble: 'it is gone' }],
    'nodes fault: gone: it is gone.',
  ],
  [
    'two logs',
    [node('master'), node('a', { log: 'b2' })],
    'log fault: The nodes hold different logs: master a1, a b2.',
  ],
  ['no master', [node('a')], 'state fault: No node is the master'],
  ['a master that only stands by', [node('master', { status: 'standby' })], 'state fault: No node is the master'],
  [
    'a recovery',
    [node('master', { status: 'recovering', waitingFor: '1 more vote' })],
    'state fault: master is recovering: it waits for 1 more vote.',
  ],
  [
    'a member that is away',
    [node('master', { status: 'degraded', secondaries: [{ id: 'a', status: 'Unhealthy' }] })],
    'state warning: a is Unhealthy.',
  ],
  [
    'a lost session',
    [node('master'), node('a', { broker: { connected: false, blocked: false, trouble: 'refused' } })],
    'broker fault: a is not connected to the broker: refused.',
  ],
  ['an alarm', [node('master', { broker: { connected: true, blocked: true } })], 'broker fault: The broker blocks'],
  [
    'a harmful policy',
    [node('master', { warning: 'the policy p limits' })],
    'broker warning: master warns: the policy p',
  ],
  ['a clock', [node('master'), node('a', {}, { aheadMs: -61_000 })], 'clock warning: a is 61 s behind this machine.'],
  [
    'an upgrade',
    [node('master'), node('a', { version: '2.0.0' })],
    'version warning: The nodes run different versions',
  ],
  [
    'a disk that is nearly full',
    [node('master', {}, { disk: { freeBytes: 1.5 * GIBIBYTE, freeBytesMin: GIBIBYTE } })],
    'disk warning: master has 1.5 GiB free: below 1.0 GiB it refuses appends.',
  ],
  [
    'a full disk',
    [node('master', {}, { disk: { freeBytes: 2 ** 20, freeBytesMin: GIBIBYTE } })],
    'disk fault: master has 1 MiB free: it refuses appends.',
  ],
  [
    'a full disk that only the master knows of',
    [node('master', { full: ['secondary-1'] })],
    'disk fault: secondary-1 has a full disk: it refuses appends. Free space with rlog trim',
  ],
  [
    'a loss',
    [node('master', { losses: ['this node lost entries 3 to 9'] })],
    'disk fault: master: this node lost entries',
  ],
  [
    'a running erasure',
    [node('master', { erasing: {}, unerased: [{ node: 'master', isReachable: true }] })],
    'disk warning: master has not finished an erasure',
  ],
  [
    'an erasure that waits for a member',
    [node('master', { unerased: [{ node: 'a', isReachable: false }] })],
    'disk fault: a has not finished an erasure, and may still hold the entries. It is unreachable.',
  ],
  [
    'an erasure that is blocked',
    [node('master', { erasing: { obstacle: 'No space.' } })],
    'disk fault: master has not finished an erasure, and may still hold the entries. No space.',
  ],
  ['a purge that is owed', [node('master', { unpurged: ['a'] })], 'disk warning: a has not confirmed the last purge'],
  [
    'an exceeded quota',
    [node('master', { storage: { freeBytes: 9 * GIBIBYTE, freeBytesMin: 0 } })],
    'disk fault: master has 9.0 GiB free: it refuses appends.',
  ],
])('finds %s', (_, nodes, expected) => {
  expect(faultsOf(...nodes)).toEqual([expect.stringContaining(expected)]);
});

it('does not say that nothing leads while a node does not answer', () => {
  expect(faultsOf(node('a'), { ...node('master'), health: null, trouble: 'gone' })).toEqual([
    'nodes fault: master: gone.',
    'state fault: No reachable node is the master; an unreachable one may be.',
  ]);
});

it('calls well only the nodes that answer', () => {
  const said = judge([node('master'), { ...node('a'), health: null, trouble: 'gone' }]).map(({ says }) => says);
  expect(said).toEqual(expect.arrayContaining([expect.stringMatching(/^Every node that answers is connected;/)]));
  expect(said.join('\n')).not.toMatch(/All nodes (?!that answer)|Every node (?!that answers)/);
});

it('reads a metric with one series', () => {
  const text = '# TYPE rlog_a gauge\nrlog_ab{log="l"} 1\nrlog_a{log="l",node="n"} 2.5e9\n';
  expect([metricIn(text, 'rlog_a'), metricIn(text, 'rlog_b')]).toEqual([2.5e9, null]);
});

it('a clock is compared with the middle of the answer', () => {
  const at = { askedAt: 1_000_000, answeredAt: 1_000_200 };
  expect(aheadOf(new Date(1_003_900).toUTCString(), at)).toBe(3_400);
  expect(aheadOf(null, at)).toBeNull();
});

it('lists a warning about retention under the clock check', () => {
  expect(faultsOf(node('master', { warning: 'a queue is refused; RETENTION_AGE trims nothing' }))).toEqual([
    'broker warning: master warns: a queue is refused.',
    'clock warning: master warns: RETENTION_AGE trims nothing.',
  ]);
});
