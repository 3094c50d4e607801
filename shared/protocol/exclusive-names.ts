/**
 * Decides how a well-known queue name serves as a lock: the connection that has the exclusive queue is
 * the only holder. Each procedure yields its requests to the broker and is given the answers, so that
 * the AMQP edge and the simulation run the same steps.
 *
 * In a cluster such a queue lives on the broker of its connection. RabbitMQ with Khepri (4.2 and
 * later, rabbitmq-server #14573) keeps the queue of a broker that is down until that broker is
 * back: the name stays locked although its owner is gone, and no client may declare, delete or
 * purge it. So a client that finds the name locked probes the queue itself.
 *
 * A dead name is skipped for the next fallback: `name`, `name.2`, `name.3` … The broker that comes
 * back deletes its queue, and the first name is free again, while the holder keeps its fallback. So a
 * free name counts only if no later one has a living holder; a client that has taken it gives it up
 * otherwise. Two clients that do this at the same moment may both believe that they hold the lock. That
 * is acceptable: the lock only avoids contested elections, and safety comes from epochs.
 */

/** More brokers than a RabbitMQ cluster has any use for. */
const NAMES_MAX = 8;

/** `none`: there is no such queue. `dead`: its broker is down. `unknown`: no answer came. */
export type QueueState = 'none' | 'alive' | 'dead' | 'unknown';

export interface NameRequest {
  readonly do: 'declare' | 'probe' | 'delete';
  readonly queue: string;
}

/** A probe is answered with the queue's state, the other requests with `done` or `refused`. */
export type NameAnswer = QueueState | 'done' | 'refused';

export type NameProcedure<Result> = Generator<NameRequest, Result, NameAnswer>;

export interface Taking {
  /** `held`: a living process has the queue. `undecided`: it is locked, and may be free at the next try. */
  readonly outcome: 'taken' | 'held' | 'undecided';
  readonly queue: string;
}

/** Takes `name`, or the first fallback whose predecessors are dead. */
export function* takeName(name: string): NameProcedure<Taking> {
  const names = namesOf(name);
  for (const [at, queue] of names.entries()) {
    if ((yield { do: 'declare', queue }) === 'done') return yield* keepUnlessHeld(queue, names.slice(at + 1));
    const state = yield { do: 'probe', queue };
    if (state !== 'dead') return { outcome: state === 'alive' ? 'held' : 'undecided', queue };
  }
  return { outcome: 'undecided', queue: name };
}

/**
 * Looks for a holder of the name or of a fallback, without an attempt to take it. `none`: the lock is free.
 * Each probe delays a failover, so the search ends at the second missing name. It can therefore miss a
 * holder that had to skip two dead brokers, once both are back.
 */
export function* findHolder(name: string): NameProcedure<QueueState> {
  const names = namesOf(name);
  const first = yield* skipDead(names);
  if (first?.state !== 'none') return first?.state ?? 'dead';
  const later = yield* skipDead(names.slice(names.indexOf(first.queue) + 1));
  return later?.state ?? 'none';
}

function* keepUnlessHeld(taken: string, laterNames: readonly string[]): NameProcedure<Taking> {
  const later = yield* skipDead(laterNames);
  if (later?.state !== 'alive') return { outcome: 'taken', queue: taken };
  yield { do: 'delete', queue: taken };
  return { outcome: 'held', queue: later.queue };
}

/** Probes up to the first queue that is not dead; null: all are. */
function* skipDead(names: readonly string[]): NameProcedure<{ queue: string; state: QueueState } | null> {
  for (const queue of names) {
    const state = (yield { do: 'probe', queue }) as QueueState;
    if (state !== 'dead') return { queue, state };
  }
  return null;
}

function namesOf(name: string): readonly string[] {
  return Array.from({ length: NAMES_MAX }, (_, at) => (at === 0 ? name : `${name}.${at + 1}`));
}
