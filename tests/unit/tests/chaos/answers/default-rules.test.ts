import { type Call, DEFAULT_READS } from '#tests/chaos/answers/call';
import { checkAnswers } from '#tests/chaos/answers/check';
import type { Acknowledged } from '#tests/chaos/answers/default-rules';
import { successesIn } from './planted-answers';
import { DEFAULTS_LOG, e3, PLANTED_FOR_DEFAULTS, RECEIPT, read } from './planted-defaults';

const call = (more: Partial<Call>): Call => ({ actor: 'actor', operation: 'read', from: 20, until: 30, ...more });

function broken(calls: readonly Call[], acknowledged: readonly Acknowledged[] = [], log = DEFAULTS_LOG): string[] {
  const successes = successesIn(log).map((each) => ({ ...each, handled: [1, 3, 4, 5, 6] }));
  return checkAnswers([...successes, ...calls], log, [], acknowledged).map(({ rule }) => rule);
}

it.each(PLANTED_FOR_DEFAULTS)('%s finds %s', (rule, _, wrong, legal) => {
  expect(broken([RECEIPT, call(wrong)])).toEqual([rule]);
  expect(broken([RECEIPT, call(legal)])).toEqual([]);
});

it('consumer-list finds a stale position', () => {
  const log = [...DEFAULTS_LOG, { ...e3, seq: 7, message: 'm7', stream: 'audit', version: 2, position: 6 }];
  const consumerList = { minSeq: 0, consumers: [{ name: 'audit', position: 1 }] };
  const listing = call({ operation: 'default consumers', consumerList });
  expect(broken([listing], [{ message: 'm7', seq: 7, at: 10 }], log)).toEqual(['consumer-list']);
  expect(broken([listing], [{ message: 'm6', seq: 6, at: 10 }], log)).toEqual([]);
});

describe('a default read that ends at seq 3', () => {
  const short = call(read(e3));
  const receipt = (more: object): Call => ({ ...RECEIPT, placements: [{ ...RECEIPT.placements[0], ...more }] });

  it('must include the receipt of a plain HTTP client', () => {
    expect(broken([short], [{ message: 'm4', seq: 4, at: 10 }])).toEqual(['complete']);
  });

  it('must include the highest receipt, even if a lower one came later', () => {
    expect(broken([RECEIPT, short], [{ message: 'm3', seq: 3, at: 15 }])).toEqual(['complete']);
  });

  it('need not include a receipt that came after its start', () => {
    expect(broken([{ ...RECEIPT, until: 25 }, short])).toEqual([]);
  });

  it('need not include an append that a failover has discarded', () => {
    expect(broken([receipt({ message: 'lost', epoch: 1 }), short])).toEqual([]);
    expect(broken([receipt({ epoch: 1 }), short])).toEqual([]);
  });

  it('is legal with a weaker option', () => {
    expect(broken([RECEIPT, { ...short, operation: 'read' }])).toEqual([]);
  });
});

describe('a run fails', () => {
  const unjudgedIn = (calls: readonly Call[]) =>
    checkAnswers(calls, DEFAULTS_LOG).flatMap(({ rule, operation }) => (rule === 'unjudged' ? operation : []));
  const successes = successesIn(DEFAULTS_LOG);

  it.each(DEFAULT_READS)('without a %s', (missing) => {
    expect(unjudgedIn(successes.filter(({ operation }) => operation !== missing))).toEqual([missing]);
  });

  it('if no default read has recorded its answer', () => {
    expect(unjudgedIn(successes.map(({ lookup: _, ...rest }) => rest))).toEqual(DEFAULT_READS);
  });

  it('if no default read came after a receipt', () => {
    expect(unjudgedIn(successes.map(({ placements: _, ...rest }) => rest))).toEqual(DEFAULT_READS);
  });
});
