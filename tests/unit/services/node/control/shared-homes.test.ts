import { hostname } from 'node:os';
import { HOME_HEADER, homeNameOf, SharedHomes } from '#node/control/shared-homes';

function warningsOf(own, ...heard) {
  const homes = new SharedHomes(() => ['b', 'c']);
  for (const [appId, home] of heard)
    homes.record({ properties: { type: 'heartbeat', appId, headers: home && { [HOME_HEADER]: home } } } as never);
  return homes.warningsWith(own);
}

test('a majority with one home broker is named, with the remedy', () => {
  const warning = expect.stringMatching(/^2 of 3 nodes have the home broker one,.*AMQP_URL/);
  expect(warningsOf('one', ['b', 'one'], ['c', 'three'])).toEqual([warning]);
  expect(warningsOf(null, ['b', 'one'], ['c', 'one'])).toEqual([warning]);
});

test.each([
  ['each has its own', 'one', [['b', 'two']]],
  ['none is at home', null, []],
  ['a node has left that broker', 'one', [['b', 'one'], ['b']]],
  ['the other node is no member', 'one', [['x', 'one']]],
])('nothing is said when %s', (_, own, heard) => {
  expect(warningsOf(own, ...heard)).toEqual([]);
});

test.each([
  ['amqp://user:secret@log-1.example/vhost', 3, 'log-1.example'],
  ['amqp://localhost:5673', 3, `${hostname()}:5673`],
  ['amqp://log-1.example', 2, null],
])('%s among %d brokers is called %s', (url, brokers, name) => {
  expect(homeNameOf(url, brokers)).toBe(name);
});
