/**
 * Reserves LOG_NAME on a broker that AMQP_URL names. Every launcher uses the same node ids, so the nodes of
 * two launchers with the same LOG_NAME would join one log.
 *
 * Running nodes are detected by their exclusive queues. Launchers that start at the same time have no nodes
 * yet, so each launcher also holds the exclusive queue `<log>.launcher`.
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

/** @throws LaunchError if the name is in use, or if the broker does not allow the check */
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

/**
 * Returns the exclusive queues that show the name to be in use: the inbox of each planned node
 * (`controlQueue`), and the master's lock (`repliesQueue`). The lock is left out if LOG_ID names a log,
 * because the user may be running a standby master of that log on purpose.
 */
function nodeQueues(settings: LauncherSettings): readonly string[] {
  const { repliesQueue, controlQueue } = topologyOf(settings.logName);
  const inboxes = planNodes(settings).map(({ name }) => controlQueue(name));
  const isPinned = !/^(auto|new)$/i.test(settings.logId ?? 'auto');
  return isPinned ? inboxes : [repliesQueue, ...inboxes];
}
