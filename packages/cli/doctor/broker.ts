/**
 * Looks at the broker as a node would: whether it accepts the login, whether the user may do what a node
 * does with the objects of the log, and whether these are there. What it declares is gone with its
 * connection.
 */
import { randomUUID } from 'node:crypto';
import type { AmqpChannel } from '#amqp/channel';
import { AmqpConnection } from '#amqp/connection';
import { AmqpError, isUnresolved } from '#amqp/error';
import { AmqpSession } from '#amqp/session';
import { topologyOf } from '#protocol/topology';
import type { Finding } from './finding';

const CONNECT_MS_MAX = 5_000;
const CLOSE_MS_MAX = 1_000;
const HEARTBEAT_S = 10;

export interface BrokerQuestion {
  /** AMQP URLs; each is asked. */
  readonly urls: readonly string[];
  /** Authorities of their certificates; null: those that Node knows. */
  readonly ca: Buffer | null;
  /** LOG_NAME; null: the token may not read it. */
  readonly logName: string | null;
  readonly members: readonly string[];
}

/** Never rejects for what the broker does. */
export async function examineBrokers(question: BrokerQuestion): Promise<readonly Finding[]> {
  const examined = await Promise.all(question.urls.map((url) => examineBroker(url, question)));
  const findings = examined.flatMap((each) => each ?? []);
  const unresolved = question.urls.filter((_, at) => examined[at] === null).map((url) => new URL(url).hostname);
  if (unresolved.length === 0) return findings;
  const says = `No address is found for ${unresolved.join(', ')}`;
  if (findings.length === 0) return [finding('fault', `${says}.`)];
  return [
    ...findings,
    finding('warning', `${says}. Nodes skip such a broker, as in Compose without the profile cluster.`),
  ];
}

/** Null: its host name does not resolve. */
async function examineBroker(url: string, question: BrokerQuestion): Promise<readonly Finding[] | null> {
  const never = new AbortController().signal;
  const options = { url, ca: question.ca, heartbeatS: HEARTBEAT_S, name: 'rlog doctor', signal: never };
  const opened = await settled(() => AmqpConnection.open({ ...options, timeoutMs: CONNECT_MS_MAX }));
  if (opened instanceof AmqpError) return isUnresolved(opened) ? null : [finding('fault', `${opened.message}.`)];
  const session = new AmqpSession(opened, opened);
  try {
    const { product, version } = opened.model.connection.serverProperties;
    return [finding('ok', `${product} ${version} accepts the login.`), ...(await examineObjects(session, question))];
  } finally {
    await session.close(CLOSE_MS_MAX);
  }
}

async function examineObjects(session: AmqpSession, { logName, members }: BrokerQuestion): Promise<readonly Finding[]> {
  if (logName === null)
    return [finding('warning', 'Queues and permissions are not checked: this token may not read the name of the log.')];
  const names = topologyOf(logName);
  const own = `${logName}.doctor.${randomUUID()}`;
  const steps: readonly (readonly [string, (channel: AmqpChannel) => Promise<unknown>])[] = [
    [`the log ${logName} is not known`, (channel) => channel.checkExchange(names.entriesExchange)],
    ...members.map((node) => {
      const look = (channel: AmqpChannel) => channel.checkQueue(names.entriesQueue(node));
      return [`${node} has no queue`, look] as const;
    }),
    [
      'this user lacks a permission that a node needs',
      async (channel) => {
        await channel.declareQueue(own, { durable: false, exclusive: true, autoDelete: true, arguments: {} });
        await channel.bindQueue(own, names.controlExchange);
        await channel.consume(own, { noAck: true, onMessage: noop, onCancel: noop, onThrow: noop });
      },
    ],
  ];
  const faults: Finding[] = [];
  for (const [what, step] of steps) {
    const result = await settled(() => session.onThrowAwayChannel('doctor', step));
    if (result instanceof AmqpError) faults.push(finding('fault', `At the broker, ${what}: ${result.message}.`));
  }
  if (faults.length > 0) return faults;
  return [
    finding(
      'ok',
      `It has the queues of ${members.length} ${members.length === 1 ? 'member' : 'members'}, and this user has the permissions of a node.`,
    ),
  ];
}

function finding(result: Finding['result'], says: string): Finding {
  return { check: 'broker', result, says };
}

function noop(): void {
  // Nothing is sent to it.
}

/** An `AmqpError` is a result here. */
async function settled<Value>(step: () => Promise<Value>): Promise<Value | AmqpError> {
  try {
    return await step();
  } catch (error) {
    if (error instanceof AmqpError) return error;
    throw error;
  }
}
