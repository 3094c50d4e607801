/**
 * The brokers of a chaos run: one of the kind that this machine can start, or a cluster of private
 * nodes on loopback.
 */
import { randomUUID } from 'node:crypto';
import { OwnBroker } from '#launcher/broker/own-broker';
import { freePorts } from '#launcher/broker/ports';
import { tryPrivateNode } from '#launcher/broker/private-node';
import { provideBroker } from '#launcher/broker/provide';
import { descendants, observe } from '../support/real/processes';

const NAME = 'chaos-broker';

export async function startBrokers(count: number, log: (line: string) => void): Promise<readonly OwnBroker[]> {
  const env = { ...process.env, AMQP_URL: undefined };
  if (count > 1) return startCluster(count, { env, log });
  const broker = await provideBroker({ name: NAME, env, log });
  if (!(broker instanceof OwnBroker)) throw new Error('chaos needs a broker of its own');
  return [broker];
}

/** One after the other: the first begins the cluster that the others join. */
async function startCluster(
  count: number,
  options: Pick<Parameters<typeof tryPrivateNode>[0], 'env' | 'log'>,
): Promise<readonly OwnBroker[]> {
  const [epmd = 0] = await freePorts([undefined]);
  const cookie = randomUUID();
  const brokers: OwnBroker[] = [];
  while (brokers.length < count) {
    const cluster = { cookie, epmd, peers: brokers.map(({ name }) => name) };
    const broker = await tryPrivateNode({ ...options, name: `${NAME}-${brokers.length + 1}`, cluster });
    if (typeof broker === 'string') throw new Error(`a cluster of brokers needs rabbitmq-server: ${broker}`);
    brokers.push(broker);
  }
  return brokers;
}

/** Of a private node: its server stops (SIGSTOP) or goes on (SIGCONT), and nobody is told. */
export function signalServer({ name }: OwnBroker, signal: 'SIGSTOP' | 'SIGCONT'): void {
  const isServer = (pid: number) => observe(pid)?.commandLine.includes(`-replicated_log_node ${name}@localhost`);
  const server = descendants(process.pid).find(isServer);
  if (server === undefined) throw new Error(`${name} does not run`);
  process.kill(server, signal);
}
