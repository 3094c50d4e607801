/**
 * Decides how a well-known queue name serves as a lock: the connection that has the exclusive queue is the
 * only holder. Each procedure yields its requests to the broker and is given the answers, so that the AMQP
 * adapter and the simulation run the same steps.
 *
 * In a cluster such a queue lives on the broker of its connection. RabbitMQ with Khepri (4.2 and
 * later, rabbitmq-server #14573) keeps the queue of a broker that is down until that broker is
 * back: the name stays locked although its owner is gone, and no client may declare, delete or
 * purge it. So a client that finds the name locked probes the queue itself.
 *
 * A dead name is skipped for the next fallback: `name`, `name.2`, `name.3` … The broker that comes
 * back deletes its queue, and the first name is free again, while the holder keeps its fallback. So a
 * client that has declared a name probes the others, and deletes its own if it finds a holder.
 */

/** More brokers than a RabbitMQ cluster has any use for. */
const NAMES_MAX = 8;

/** `none`: there is no such queue. `dead`: its broker is down. `unknown`: no answer came. */
export type QueueState = 'none' | 'alive' | 'dead' | 'unknown';

type Probe = { readonly do: 'probe'; readonly queues: readonly string[] };

export type NameRequest = Probe | { readonly do: 'declare' | 'delete'; readonly queue: string };

/** A probe is answered with the state of each queue, the other requests with `done` or `refused`. */
export type NameAnswer = readonly QueueState[] | 'done' | 'refused';

export type NameProcedure<Result, Request = NameRequest> = Generator<Request, Result, NameAnswer>;

export interface Taking {
  /** `held`: a living process has the queue. `undecided`: that is not known; try again. */
  readonly outcome: 'taken' | 'held' | 'undecided';
  readonly queue: string;
}

/**
 * Takes the log's lock. It counts only if, after the declaration, the broker reports every other name as
 * missing or dead. Of two simultaneous takers, at least one therefore sees the other; both may withdraw.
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
 * Takes a name such as a node id, unless the next fallback that is not dead has a holder. An unanswered probe
 * is no obstacle, so that an alarm does not keep a restarted member from its id.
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

/** Looks for a holder of the name or of a fallback, without an attempt to take it. `none`: it is free. */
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

/** Finds a queue that has a holder, or may have one; null: each is missing or dead. */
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
