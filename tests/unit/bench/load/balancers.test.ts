import { withAddresses } from '#bench/load/balancers';

jest.mock('#tests/support/real/reverse-proxies', () => ({ missingTools: ['haproxy'] }));

const NODES = [{ url: 'http://127.0.0.1:8000' }];
const urlsFor = (way) => withAddresses(way, NODES, 'unused', async (urls) => urls);

test.each(['tcp', 'roundrobin', 'leastconn'])('the balancer %s names haproxy when it is missing', async (way) => {
  await expect(urlsFor(way)).rejects.toThrow('this row needs haproxy, which is not on the PATH');
});

test('a list of URLs needs no haproxy', async () => {
  expect(await urlsFor('list')).toEqual(['http://127.0.0.1:8000']);
});
