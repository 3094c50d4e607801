/** Starts a RabbitMQ cluster of three private nodes. */
import { randomUUID } from 'node:crypto';
import type { OwnBroker } from '#launcher/broker/own-broker';
import { freePorts } from '#launcher/broker/ports';
import { tryPrivateNode } from '#launcher/broker/private-node';
import { NotInstalled, type PeerSandbox } from './peer-sandbox';

/** Resolves with the brokers. The first is the one that the others have joined. */
export async function startBrokerCluster(sandbox: PeerSandbox): Promise<readonly [OwnBroker, ...OwnBroker[]]> {
  const [epmd = 0] = await freePorts([undefined]);
  const cookie = randomUUID();
  const start = async (...others: readonly OwnBroker[]): Promise<OwnBroker> => {
    const cluster = { cookie, epmd, peers: others.map(({ name }) => name) };
    const name = `bench-peer-${others.length + 1}`;
    const broker = await tryPrivateNode({ name, cluster, env: process.env, log: () => undefined });
    if (typeof broker === 'string') throw new NotInstalled(broker);
    sandbox.onStop(() => broker.stop());
    return broker;
  };
  const first = await start();
  const second = await start(first);
  return [first, second, await start(first, second)];
}
