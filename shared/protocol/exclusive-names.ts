/**
 * Uses a well-known queue name as a lock: the connection that has declared the exclusive queue is the only
 * holder. The log's lock and each node's id are held in this way. Each procedure is a generator that yields
 * its requests to the broker and is given the answers, so that the AMQP adapter and the simulation run the
 * same steps.
 *
 * In a cluster, an exclusive queue lives on the broker of its connection. If that broker goes down, RabbitMQ
 * with Khepri (`khepri_db`, rabbitmq-server #14573) keeps the queue until the broker is back. The name is
 * then *dead*: it stays locked although its owner is gone, and no client may declare, delete or purge the
 * queue. A client that finds a name locked therefore probes the queue, to learn whether it is alive.
 *
 * A client skips a dead name and tries the next fallback: `name`, `name.2`, `name.3` … When the lost broker
 * comes back, it deletes its queue. The first name is then free again, while the holder still has its
 * fallback. So a client that has declared a name also probes the other names, and deletes its own queue if it
 * finds a holder.
 */

/**
 * The number of names, fallbacks included. It is higher than any useful number of brokers in a RabbitMQ
 * cluster.
 */
const NAMES_MAX = 8;

/**
 * The result of a probe. `none` means that the queue does not exist, `dead` that its broker is down, and
 * `unknown` that no answer came.
 */
export type QueueState = 'none' | 'alive' | 'dead' | 'unknown';

type Probe = { readonly do: 'probe'; readonly queues: readonly string[] };

export type NameRequest = Probe | { readonly do: 'declare' | 'delete'; readonly queue: string };

/** A probe is answered with the state of each queue, the other requests with `done` or `refused`. */
export type NameAnswer = readonly QueueState[] | 'done' | 'refused';

export type NameProcedure<Result, Request = NameRequest> = Generator<Request, Result, NameAnswer>;

export interface Taking {
  /**
   * `taken` means that the caller now has `queue`, and `held` that another living process has it. `undecided`
   * means that this is not known, and the caller should retry.
   */
  readonly outcome: 'taken' | 'held' | 'undecided';
  readonly queue: string;
}

/**
 * Takes the log's lock. After its declaration, the caller keeps the queue only if the broker reports every
 * other name as missing or dead. If two processes take the lock at once, at least one therefore sees the
 * other. Both may withdraw.
 */
export function* takeLock(name: string): NameProcedure<Taking> {
  const names = namesOf(name);
  const own = yield* declareFirst(names);
  if (own.outcome !== 'taken') return own;
  const rival = yield* findRival(names.filter((queue) => queue !== own.queue));
  if (rival !== null) yield { do: 'delete', queue: own.queue };
  return rival ?? own;
}

/**
 * Takes a name such as a node id. After its declaration, the caller probes the later fallbacks up to the
 * first one that is not dead, and withdraws if that queue has a holder.
 *
 * Unlike `takeLock`, it keeps the name if such a probe gets no answer. A probe is a publish, which the broker
 * blocks during an alarm, and an alarm must not keep a restarted member from taking its id.
 */
export function* takeName(name: string): NameProcedure<Taking> {
  const names = namesOf(name);
  const own = yield* declareFirst(names);
  if (own.outcome !== 'taken') return own;
  for (const queue of names.slice(names.indexOf(own.queue) + 1)) {
    const [state] = yield* probe([queue]);
    if (state === 'dead') continue;
    if (state !== 'alive') break;
    yield { do: 'delete', queue: own.queue };
    return { outcome: 'held', queue };
  }
  return own;
}

/**
 * Looks for a holder of the name or of a fallback, without trying to take it. Returns `none` if the name is
 * free.
 */
export function* findHolder(name: string): NameProcedure<QueueState, Probe> {
  const rival = (yield* findRival([name])) ?? (yield* findRival(namesOf(name).slice(1)));
  if (rival === null) return 'none';
  return rival.outcome === 'held' ? 'alive' : 'unknown';
}

/** Declares the first name that is not dead. */
function* declareFirst(names: readonly string[]): NameProcedure<Taking> {
  for (const queue of names) {
    if ((yield { do: 'declare', queue }) === 'done') return { outcome: 'taken', queue };
    const [state] = yield* probe([queue]);
    if (state !== 'dead') return { outcome: state === 'alive' ? 'held' : 'undecided', queue };
  }
  return { outcome: 'undecided', queue: names[0] as string };
}

/** Finds a queue that has a holder, or may have one. Returns null if each queue is missing or dead. */
function* findRival(queues: readonly string[]): NameProcedure<Taking | null, Probe> {
  const states = yield* probe(queues);
  const held = queues[states.indexOf('alive')];
  if (held !== undefined) return { outcome: 'held', queue: held };
  const unanswered = queues[states.indexOf('unknown')];
  return unanswered === undefined ? null : { outcome: 'undecided', queue: unanswered };
}

function* probe(queues: readonly string[]): NameProcedure<readonly QueueState[], Probe> {
  return (yield { do: 'probe', queues }) as readonly QueueState[];
}

function namesOf(name: string): readonly string[] {
  return Array.from({ length: NAMES_MAX }, (_, at) => (at === 0 ? name : `${name}.${at + 1}`));
}
