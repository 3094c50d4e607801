import { findHomeBroker } from '#node/control/home-broker';

/** 192.0.2.0/24 is reserved for documentation, so no host has it. Nothing is sent to any address. */
const ADDRESSES = { one: ['192.0.2.1'], three: ['192.0.2.3'], own: ['127.0.0.1'], both: ['2001:db8::1', '127.0.0.1'] };

async function resolve(host) {
  if (host === 'silent') await new Promise(() => undefined);
  if (!(host in ADDRESSES)) throw new Error('ENOTFOUND');
  return ADDRESSES[host];
}

test.each([
  ['the broker on this host', ['one', 'own', 'three'], 'own'],
  ['one of whose addresses is this host’s', ['one', 'both'], 'both'],
  ['the first of several on this host', ['one', 'both', 'own'], 'both'],
  ['the first, where none is on this host', ['three', 'one'], 'three'],
  ['found beside names that do not resolve', ['unknown', 'silent', 'own'], 'own'],
])('home is %s', async (_, hosts, home) => {
  const urls = hosts.map((host) => `amqp://user:secret@${host}:5672/vhost`);
  expect(await findHomeBroker(urls, null, resolve)).toBe(urls[hosts.indexOf(home)]);
});

test.each([
  ['silent', 'silent'],
  ['unknown', 'unknown'],
  ['three', 'one'],
])('after a home named %s, home is %s', async (former, home) => {
  const urls = ['amqp://one', `amqp://${former}`];
  expect(await findHomeBroker(urls, urls[1], resolve)).toBe(`amqp://${home}`);
});
