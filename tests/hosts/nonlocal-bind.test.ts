/** Beside keepalived any address can be bound. The namespace has no link to anything. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { whyNoHosts } from '../support/hosts/requirements';

// on-hosts.ts prints the reason, and fails if the hosts are required.
const onHosts = whyNoHosts() === null ? test : test.skip;

const SET_UP = `
ip link set lo up
ip link add own type veth peer name other
ip address add 192.0.2.2/24 dev own
ip address add 192.0.2.3/24 dev own
ip address add 2001:db8::2/64 dev own nodad
ip link set own up
ip link set other up
echo 1 > /proc/sys/net/ipv4/ip_nonlocal_bind
echo 1 > /proc/sys/net/ipv6/ip_nonlocal_bind`;

onHosts.each([
  ['192.0.2.1', '192.0.2.2'],
  ['192.0.2.1', '192.0.2.3'],
  ['[2001:db8::1]', '[2001:db8::2]'],
])('with ip_nonlocal_bind, %s is not home and %s is', (other, own) => {
  const urls = JSON.stringify([`amqp://${other}`, `amqp://${own}`]);
  const script = `require('tsx/cjs'); require('./services/node/control/home-broker.ts').findHomeBroker(${urls}, null).then(console.log)`;
  const command = ['--net', 'sh', '-ec', `${SET_UP}\nexec "$@"`, 'sh', process.execPath, '-e', script];
  const { stdout, stderr } = spawnSync('unshare', command, {
    cwd: join(__dirname, '../..'),
    encoding: 'utf8',
    timeout: 30_000,
  });
  expect(stdout + stderr).toBe(`amqp://${own}\n`);
});
