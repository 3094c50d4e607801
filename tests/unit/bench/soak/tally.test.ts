import { Refusal } from '#bench/soak/requests';
import { Tally } from '#bench/soak/tally';

const NO_MASTER = new Refusal(503, '/problems/no-master');

describe('the tally of the soak', () => {
  it('counts finished work apart from the failures that a fault explains', async () => {
    const tally = new Tally();
    tally.hasFaults = true;
    await tally.count('reads', 'a', () => Promise.resolve());
    await tally.count('reads', 'a', () => Promise.reject(NO_MASTER));
    await tally.count('reads', 'a', () => Promise.reject(Object.assign(new Error('aborted'), { code: 'ECONNRESET' })));
    expect(tally.summary).toBe('1 reads; the faults made 2 more requests fail');
  });

  it.each([
    ['an outage without a fault', false, NO_MASTER],
    ['an internal error beside a fault', true, new Refusal(500, '/problems/internal')],
    ['a lack of slots beside a fault', true, new Refusal(503, '/problems/overloaded')],
  ])('fails on %s', async (_, hasFaults, error) => {
    const tally = new Tally();
    tally.hasFaults = hasFaults;
    await expect(tally.count('reads', 'a', () => Promise.reject(error))).rejects.toThrow('reads failed at a');
  });
});
