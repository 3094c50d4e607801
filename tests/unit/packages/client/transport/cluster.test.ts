/** The client's table of nodes, after random histories of responses, redirects, failures and probes. */
import * as fc from 'fast-check';
import { searchForCurrentNode } from '#client/read/read-router';
import { Cluster } from '#client/transport/cluster';

const URLS = ['a', 'b', 'c'];
const url = fc.constantFrom(...URLS, 'x', 'y');
const state = fc.record({
  role: fc.constantFrom('master', 'secondary', null),
  stale: fc.constantFrom(null, null, 'no-quorum', 'no-master', 'lagging'),
  epoch: fc.integer({ min: 1, max: 3 }),
  head: fc.integer({ min: 3, max: 5 }),
  commit: fc.integer({ min: 1, max: 3 }),
});
const event = fc.record({
  does: fc.constantFrom('record', 'record', 'recordMaster', 'recordFailure', 'recordProbe', 'prefer'),
  url,
  state: fc.option(state),
});

/** Each event takes 10 ms. */
function after(check) {
  const history = fc.array(event, { maxLength: 30 });
  const holds = (events, ...more) => {
    const cluster = new Cluster(URLS);
    for (const [at, { does, url, state }] of events.entries())
      cluster[does](url, ...(does === 'record' ? [state, 10 * at] : [10 * at]));
    check(cluster, 10 * events.length, events, ...more);
  };
  return fc.assert(fc.property(history, fc.constantFrom(...URLS), holds), { numRuns: 500 });
}

const MASTER = { role: 'master', stale: null, epoch: 4, head: 5, commit: 5 };

test('it knows every listed node, and at most one other', () =>
  after(({ known }) => {
    expect(known.filter((each) => URLS.includes(each)).sort()).toEqual(URLS);
    expect(known.length).toBeLessThanOrEqual(URLS.length + 1);
  }));

test.each(['any', 'master'])('failures in a row ask every listed node, for the need %s', (need) =>
  after((cluster, now) => {
    const asked = cluster.known.map(() => {
      const picked = cluster.pick(need, now);
      cluster.recordFailure(picked);
      return picked;
    });
    expect(asked).toEqual(expect.arrayContaining(URLS));
  }),
);

test('the node that was named last is the master, and reads stay where they were', () =>
  after((cluster, now, _, named) => {
    const reader = cluster.pick('any', now);
    cluster.recordMaster(named, now);
    expect(cluster.pick('master', now)).toBe(named);
    if (URLS.includes(reader)) expect(cluster.pick('any', now)).toBe(reader);
  }));

test('a master that answers is preferred to all that are silent', () =>
  after((cluster, now, _, master) => {
    for (const each of cluster.known) cluster.recordProbe(each, now);
    cluster.record(master, MASTER, now);
    expect(cluster.pick('master', now + 50)).toBe(master);
  }));

test('the response to an earlier request does not replace a later one', () =>
  after((cluster, now, _, node) => {
    cluster.record(node, MASTER, now);
    cluster.record(node, { ...MASTER, role: 'secondary' }, now - 1);
    expect(cluster.stateOf(node, 'life')).toEqual(MASTER);
  }));

test('a lagging node is left only for a listed one whose last word is recent and not stale', () =>
  after((cluster, now, events, baseUrl) => {
    const since = now - 100;
    const lastOf = (node) =>
      events.findLast(
        ({ does, url }, at) => url === node && 10 * at >= since && ['record', 'recordFailure'].includes(does),
      );
    const current = URLS.filter(
      (node) => node !== baseUrl && lastOf(node)?.does === 'record' && lastOf(node).state?.stale === null,
    );
    const picked = cluster.pick(searchForCurrentNode(cluster, { baseUrl, stale: 'lagging' }, since), now);
    expect(current.length === 0 ? [null] : current).toContain(picked);
  }));

test('a response that names no role leaves the master its role', () =>
  after((cluster, now, _, master) => {
    cluster.recordMaster(master, now);
    cluster.record(master, { ...MASTER, role: null }, now);
    expect(cluster.leadership(master, now)).toBe(2);
  }));
