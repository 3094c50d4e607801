/** How long a call of the client is tried again. */
import { RefusedError, UnreachableError } from '#client/errors';
import { Retries } from '#client/transport/retries';

const BUDGET_MS = 30_000;
const DOWN = new UnreachableError('down', false);
const CUT = new UnreachableError('cut', 'unknown');

let now: number;

beforeEach(() => {
  now = 1_000;
  jest.spyOn(performance, 'now').mockImplementation(() => now);
});
afterEach(() => jest.restoreAllMocks());

describe('a call is tried again', () => {
  it('at all nodes in rounds for 3 s, then after growing pauses, until the budget is spent', () => {
    const retries = new Retries(BUDGET_MS, 3);
    const pauses: (number | null)[] = [];
    do {
      pauses.push(retries.afterFailure(DOWN));
      now += pauses.at(-1) ?? 0;
    } while (pauses.at(-1) !== null);
    const round = [0, 0, expect.closeTo(75, -2)];
    expect(pauses.slice(0, 90)).toEqual(Array(30).fill(round).flat());
    expect(pauses.at(-2)).toBeGreaterThanOrEqual(1_000);
    expect(Math.max(...pauses.map(Number))).toBeLessThanOrEqual(2_000);
    expect(now).toBeGreaterThan(1_000 + BUDGET_MS - 2_000);
  });

  it('after the time that the node asks for', () => {
    const refused = new RefusedError({ status: 503, stored: false }, 7_000);
    expect(new Retries(BUDGET_MS, 3).afterFailure(refused)).toBe(7_000);
    expect(new Retries(5_000, 3).afterFailure(refused)).toBeNull();
  });

  it('at each other node at once when one has no master, whatever the budget', () => {
    const refused = new RefusedError({ type: '/problems/no-master', status: 503 }, 1_000);
    const retries = new Retries(0, 3);
    expect([1, 2, 3].map(() => retries.afterFailure(refused))).toEqual([0, 0, null]);
  });

  it('sooner than the node asks for while a failover may end the refusal', () => {
    const refused = new RefusedError({ type: '/problems/recovering', status: 503 }, 1_000);
    const retries = new Retries(BUDGET_MS, 1);
    expect(retries.afterFailure(refused)).toBeLessThanOrEqual(100);
    now += 3_000;
    expect(retries.afterFailure(refused)).toBe(1_000);
  });

  it('for ever, when its connections are sound for a while each time', () => {
    const retries = new Retries(BUDGET_MS, 1);
    for (let cuts = 0; cuts < 100; cuts += 1) {
      expect(retries.afterFailure(CUT)).not.toBeNull();
      now += 20_000;
    }
  });

  it('never with a budget of 0 and one node', () => {
    expect(new Retries(0, 1).afterFailure(CUT)).toBeNull();
  });
});
