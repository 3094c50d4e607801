/** Finds what the three test hosts need: root, namespaces, nftables and RabbitMQ 4. */
import { spawnSync } from 'node:child_process';
import { findExecutable } from '#launcher/broker/private-node';
import { findRabbitmq4 } from '#tools/test-runner/rabbitmq-4';
import { UNSHARE_FLAGS } from './sandbox/sandbox';

const PACKAGE_OF_TOOL = { unshare: 'util-linux', nsenter: 'util-linux', ip: 'iproute2', nft: 'nftables' };

/** Returns null if the hosts can run on this machine. */
export function whyNoHosts(): string | null {
  if (process.platform !== 'linux') return 'network namespaces need Linux';
  if (process.getuid?.() !== 0) return 'network namespaces need root';
  for (const [tool, debianPackage] of Object.entries(PACKAGE_OF_TOOL))
    if (findExecutable(tool, process.env, []) === undefined) return `${tool} (${debianPackage}) is not on PATH`;
  const rabbitmq = findRabbitmq4(process.env);
  if ('missing' in rabbitmq) return rabbitmq.missing;
  const probe = 'ip link add type bridge && ip link add type veth && nft add table inet probe';
  const { status, stderr } = spawnSync('unshare', [...UNSHARE_FLAGS, 'sh', '-c', probe], { encoding: 'utf8' });
  return status === 0 ? null : `the kernel refuses a test network: ${stderr.trim()}`;
}
