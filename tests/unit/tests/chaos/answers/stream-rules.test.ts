import type { Entry } from '#protocol/entry';
import { checkAnswers } from '#tests/chaos/answers/check';
import { QUIET, STANDBY } from '#tests/chaos/answers/consumer-rules';
import { CONSUMER } from '#tests/chaos/answers/stream-rules';
import { successesIn } from './planted-answers';

function broken(lines: Partial<Entry>[], handled: number[] = []) {
  const log = lines.map((line, at) => {
    const version = lines.slice(0, at + 1).filter(({ stream }) => stream === line.stream).length;
    return { seq: at + 1, epoch: 1, id: `${at}`, ts: '', message: '', version, ...line };
  });
  return checkAnswers(
    successesIn(log).map((call) => ({ ...call, handled })),
    log,
  ).map(({ rule }) => rule);
}

const part = (number: number, count: number) => ({ part: [number, count] as const });
const input = { stream: CONSUMER.input };
const output = (seq: number, instance = 'a') => ({ stream: CONSUMER.output, headers: { input: `${seq}`, instance } });
const at = (position: number) => ({ stream: CONSUMER.name, position });

it('accepts whole units, a replaced instance and unprocessed input', () => {
  expect(broken([input, input, input, output(1), at(1), part(1, 2), part(2, 2), output(2, 'b'), at(2)])).toEqual([]);
});

it.each<[string, string, Partial<Entry>[]]>([
  ['units', 'a unit without its end', [part(1, 3), part(2, 3)]],
  ['units', 'a unit without its start', [part(2, 2)]],
  ['units', 'an entry inside a unit', [part(1, 2), {}, part(2, 2)]],
  ['versions', 'a repeated version', [input, { ...input, version: 1 }]],
  ['versions', 'a skipped version', [input, { ...input, version: 3 }]],
  ['exactly-once', 'a repeated output', [input, output(1), at(1), output(1, 'b'), at(1)]],
  ['exactly-once', 'an output without its position', [input, output(1)]],
  ['exactly-once', 'a position without its output', [input, at(1)]],
  ['exactly-once', 'reordered output', [input, input, output(2), output(1), at(2)]],
  [
    'exactly-once',
    'a replaced instance that writes',
    [input, input, input, output(1), output(2, 'b'), output(3), at(3)],
  ],
])('%s finds %s', (rule, _, lines) => {
  expect(broken(lines)).toEqual([rule]);
});

const paid = { stream: 'cart-1', type: 'paid' };
const parcel = (seq: number, instance = 'a') => ({ ...output(seq, instance), stream: STANDBY.output });
const shipped = (position: number) => ({ stream: STANDBY.name, position });

it('accepts a standby that takes over, and skips entries that do not match', () => {
  const others = [
    { ...paid, type: 'added' },
    { ...paid, stream: 'account-1' },
  ];
  expect(broken([paid, ...others, paid, parcel(1), shipped(3), parcel(4, 'b'), shipped(4)])).toEqual([]);
});

it.each<[string, Partial<Entry>[]]>([
  ['a repeated output', [paid, parcel(1), shipped(1), parcel(1, 'b'), shipped(1)]],
  ['a skipped input', [paid, paid, parcel(2), shipped(2)]],
  ['reordered output', [paid, paid, parcel(2), parcel(1), shipped(2)]],
  ['an output for another type', [{ ...paid, type: 'added' }, parcel(1), shipped(1)]],
  ['a fenced turn that writes', [paid, paid, paid, parcel(1), parcel(2, 'b'), parcel(3), shipped(3)]],
])('exactly-once finds %s of the standby consumer', (_, lines) => {
  expect(broken(lines)).toEqual(['exactly-once']);
});

it('quiet-position finds a position beyond an input that was never handled', () => {
  const audited = (position: number) => ({ stream: QUIET.name, position });
  const log = [{}, audited(0), {}, {}, audited(3)];
  expect(broken(log, [1])).toEqual(['quiet-position']);
  expect(broken(log, [3, 4])).toEqual(['quiet-position']);
  expect(broken(log, [1, 3])).toEqual([]);
});
