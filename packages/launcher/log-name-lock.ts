/**
 * Reserves LOG_NAME on a broker that AMQP_URL names. Every launcher uses the same node ids, so the nodes
 * of two launchers under one name would join one log.
 *
 * Running nodes show by their exclusive queues. Launchers that start together have no nodes yet, so each
 * also holds the exclusive queue `<log>.launcher`.
 */
import { AmqpConnection } from '#amqp/connection';
import { LockedError, probeExclusive, takeExclusive } from '#amqp/exclusive';
import { AmqpSession } from '#amqp/session';
import { topologyOf } from '#protocol/topology';
import { LaunchError, messageOf } from './broker/launch-error';
import { planNodes } from './node-plan';
import type { LauncherSettings } from './options';

const CONNECTION = { name: 'rlog launcher', ca: null, heartbeatS: 10, timeoutMs: 5_000 };
const QUEUE = { durable: false, exclusive: true, autoDelete: false, arguments: {} };
const CLOSE_MS_MAX = 1_000;

export interface LogNameLock {
  release(): Promise<void>;
}

/** @throws LaunchError when the name is in use, or the broker refuses to tell */
export async function lockLogName(url: string, settings: LauncherSettings, signal: AbortSignal): Promise<LogNameLock> {
  const { logName } = settings;
  let session: AmqpSession | undefined;
  const release = async (): Promise<void> => session?.close(CLOSE_MS_MAX);
  try {
    const connection = await AmqpConnection.open({ ...CONNECTION, url, signal });
    session = new AmqpSession(connection, connection);
    await takeExclusive(session, `${logName}.launcher`, QUEUE);
    for (const queue of nodeQueues(settings))
      if ((await probeExclusive(session, queue)) === 'alive') throw new LockedError({ outcome: 'held', queue });
    return { release };
  } catch (cause) {
    await release();
    const text =
      cause instanceof LockedError
        ? `The log "${logName}" is in use on the broker at AMQP_URL: ${cause.message}.
No node was started. Set LOG_NAME to a name of your own, or stop the other log.`
        : `LOG_NAME=${logName} cannot be reserved on the broker at AMQP_URL: ${messageOf(cause)}`;
    throw new LaunchError(text, { cause });
  }
}

/** With LOG_ID the user has chosen the log, and a standby master of it may be running. */
function nodeQueues(settings: LauncherSettings): readonly string[] {
  const { repliesQueue, controlQueue } = topologyOf(settings.logName);
  const ids = planNodes(settings).map(({ name }) => controlQueue(name));
  const isPinned = !/^(auto|new)$/i.test(settings.logId ?? 'auto');
  return isPinned ? ids : [repliesQueue, ...ids];
}
