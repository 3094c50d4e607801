import { networkInterfaces } from 'node:os';
import { findHomeBroker } from '#node/control/home-broker';

jest.mock('node:os', () => ({
  networkInterfaces: jest.fn(() => ({ eth0: [{ address: '192.0.2.2' }, { address: 'fd00::2' }] })),
}));

const ADDRESSES = { one: '192.0.2.1', two: '192.0.2.2', three: '192.0.2.3', self: '127.0.1.1', 'fd00::2': 'fd00::2' };

async function resolve(host) {
  if (!(host in ADDRESSES)) throw new Error('ENOTFOUND');
  return [ADDRESSES[host]];
}

test.each([
  ['the broker on this host', ['one', 'two', 'three'], 'two'],
  ['one under the machine’s own name', ['one', 'self'], 'self'],
  ['one at an IPv6 address', ['one', '[fd00::2]'], '[fd00::2]'],
  ['the first, where none is on this host', ['three', 'one'], 'three'],
  ['found beside names that do not resolve', ['unknown', 'two'], 'two'],
])('home is %s', async (_, hosts, home) => {
  const urls = hosts.map((host) => `amqp://user:secret@${host}:5672/vhost`);
  expect(await findHomeBroker(urls, resolve)).toBe(urls[hosts.indexOf(home)]);
});

test('hidden interfaces leave the first', async () => {
  jest.mocked(networkInterfaces).mockImplementationOnce(() => {
    throw new Error('EAFNOSUPPORT');
  });
  expect(await findHomeBroker(['amqp://one', 'amqp://two'], resolve)).toBe('amqp://one');
});
