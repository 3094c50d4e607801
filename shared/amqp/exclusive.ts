/**
 * Takes an exclusive queue as a lock. One such lock admits a single master, and another reserves a node's id.
 * shared/protocol/exclusive-names.ts decides the steps, and this file sends them to the broker.
 *
 * A queue's name can stay locked after its broker has gone down. The lock is then taken under a *fallback*
 * name: `name.2`, `name.3` and so on.
 */
import {
  findHolder,
  type NameAnswer,
  type NameRequest,
  type QueueState,
  type Taking,
  takeName,
} from '#protocol/exclusive-names';
import type { QueueOptions } from './channel';
import { AmqpError } from './error';
import { type ProbingSession, probeQueues } from './probe';
import type { AmqpSession } from './session';

/** The part of a session that is used here, so that tests can supply their own. */
export type ExclusiveSession = ProbingSession & Pick<AmqpSession, 'onThrowAwayChannel'>;

/** The name could not be taken. */
export class LockedError extends AmqpError {
  /** True if a running process holds the name, and false if the holder may be gone. */
  readonly isHeld: boolean;

  constructor({ outcome, queue }: Taking) {
    const isHeld = outcome === 'held';
    const message = `${queue} is locked${isHeld ? ' by a running process' : ', and its holder does not answer'}`;
    super(message, { code: 'locked', blastRadius: 'channel' });
    this.isHeld = isHeld;
  }
}

/**
 * Takes the name, and returns the queue that this connection now holds: `name` or one of its fallbacks.
 * Rejects with a `LockedError` or another `AmqpError`.
 * @param take the procedure to follow. The log's lock needs `takeLock`, which keeps the queue only if the
 * broker reports all the other names as missing or dead.
 */
export async function takeExclusive(
  session: ExclusiveSession,
  name: string,
  options: QueueOptions,
  take = takeName,
): Promise<string> {
  const steps = take(name);
  let step = steps.next();
  while (step.done !== true) step = steps.next(await perform(session, step.value, options));
  if (step.value.outcome !== 'taken') throw new LockedError(step.value);
  return step.value.queue;
}

/**
 * Looks for a holder of the name or its fallbacks, without taking it. Returns `none` if the name is free.
 * Rejects with an `AmqpError` if the session ends.
 */
export async function probeExclusive(session: ProbingSession, name: string): Promise<QueueState> {
  const steps = findHolder(name);
  let step = steps.next();
  while (step.done !== true) step = steps.next(await probeQueues(session, step.value.queues));
  return step.value;
}

async function perform(session: ExclusiveSession, request: NameRequest, options: QueueOptions): Promise<NameAnswer> {
  if (request.do === 'probe') return probeQueues(session, request.queues);
  const { queue } = request;
  try {
    await session.onThrowAwayChannel('exclusive', (channel) =>
      request.do === 'declare' ? channel.declareQueue(queue, options) : channel.deleteQueue(queue),
    );
    return 'done';
  } catch (error) {
    if (error instanceof AmqpError && error.code === 'locked') return 'refused';
    throw error;
  }
}
