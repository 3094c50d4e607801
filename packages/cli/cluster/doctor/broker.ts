/**
 * Checks the broker for `rlog doctor --amqp`: whether it accepts the login, whether the log's exchange and
 * the members' queues exist, and whether the user has the permissions that a node needs. The check declares
 * only an exclusive queue, which disappears with its connection.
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
  /** The AMQP URLs. Each broker is checked separately. */
  readonly urls: readonly string[];
  /** The CA certificates for the brokers, or null for those that Node.js trusts by default. */
  readonly ca: Buffer | null;
  /** The LOG_NAME, or null if the token may not read it. Only the login is checked then. */
  readonly logName: string | null;
  /** The nodes whose queues must exist. */
  readonly members: readonly string[];
}

/** Checks every broker. A broker's failure or refusal becomes a finding, and does not reject the promise. */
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

/** Returns the findings for one broker, or null if its host name does not resolve. */
async function examineBroker(url: string, question: BrokerQuestion): Promise<readonly Finding[] | null> {
  const never = new AbortController().signal;
  const options = { url, ca: question.ca, heartbeatS: HEARTBEAT_S, name: 'rlog doctor', signal: never };
  const opened = await catchAmqpError(() => AmqpConnection.open({ ...options, timeoutMs: CONNECT_MS_MAX }));
  if (opened instanceof AmqpError) return isUnresolved(opened) ? null : [finding('fault', `${opened.message}.`)];
  // The one connection serves the session for both publishing and consuming.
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
  const testQueue = `${logName}.doctor.${randomUUID()}`;
  // Each step is paired with the conclusion to report if the broker refuses it.
  const steps: readonly (readonly [string, (channel: AmqpChannel) => Promise<unknown>])[] = [
    [`the log ${logName} is not known`, (channel) => channel.checkExchange(names.entriesExchange)],
    ...members.map((node) => {
      const look = (channel: AmqpChannel) => channel.checkQueue(names.entriesQueue(node));
      return [`${node} has no queue`, look] as const;
    }),
    [
      'this user lacks a permission that a node needs',
      async (channel) => {
        await channel.declareQueue(testQueue, { durable: false, exclusive: true, autoDelete: true, arguments: {} });
        await channel.bindQueue(testQueue, names.controlExchange);
        await channel.consume(testQueue, { noAck: true, onMessage: noop, onCancel: noop, onThrow: noop });
      },
    ],
  ];
  const faults: Finding[] = [];
  for (const [conclusion, step] of steps) {
    const result = await catchAmqpError(() => session.onThrowAwayChannel('doctor', step));
    if (result instanceof AmqpError) faults.push(finding('fault', `At the broker, ${conclusion}: ${result.message}.`));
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
  // The check only tests the permission to consume, so it ignores any broadcast that reaches its queue.
}

/** Runs `step`, and returns an `AmqpError` instead of throwing it. */
async function catchAmqpError<Value>(step: () => Promise<Value>): Promise<Value | AmqpError> {
  try {
    return await step();
  } catch (error) {
    if (error instanceof AmqpError) return error;
    throw error;
  }
}
