/**
 * Decides what a read of the application must show, and explains the failure of a read that cannot know that.
 *
 * Updates and consumers do not use these defaults. Each of their reads names the consistency that it needs.
 */
import { copyOf, isRefusal, RefusedError, type RlogError, TimeoutError } from '../errors';
import type { Names } from '../options';
import type { EntryRef } from '../position';
import type { ReadGuards } from '../transport/call';
import type { Nodes } from '../transport/nodes';
import { isRetriable } from '../transport/retries';

/** The options that say which entries a read must show, and which it may show. */
export interface ConsistencyOptions {
  /**
   * If true, the result includes every append that was acknowledged before the call, unless a failover has
   * discarded it, and only committed entries. This needs the master and a majority of the nodes. If false,
   * any node answers, and recent appends may be missing.
   *
   * The default is true, except with `minSeq`, with `committed: false` and in a session.
   */
  readonly linearizable?: boolean | undefined;
  /**
   * If false, the result also has the uncommitted entries that the node holds, which a failover can discard.
   * The default is true, and `linearizable: true` implies it. Without this option, `stream` and `prefix`, a
   * read with `minSeq` or in a session also shows the uncommitted entries up to the one that it waits for.
   */
  readonly committed?: boolean | undefined;
}

export const CONSISTENCY: Names<ConsistencyOptions> = { committed: true, linearizable: true };

/** The consistency of a read, with the defaults applied. */
export interface Consistency {
  readonly linearizable: boolean;
  readonly committed: boolean;
}

/**
 * Applies the defaults.
 * @param isInSession the read waits for the entries that its session has seen, so it needs no master
 * @throws TypeError if an option is not a boolean
 */
export function consistencyOf(
  options: ConsistencyOptions & { readonly minSeq?: EntryRef | undefined },
  isInSession: boolean = false,
): Consistency {
  const { committed = true, minSeq } = options;
  const { linearizable = committed && minSeq === undefined && !isInSession } = options;
  if (typeof committed !== 'boolean') throw notBoolean('committed', committed);
  if (typeof linearizable !== 'boolean') throw notBoolean('linearizable', linearizable);
  return { linearizable, committed: committed || linearizable };
}

/**
 * Whether a read with `minSeq` or in a session also shows uncommitted entries, up to the one that it
 * requires. It then needs no master to learn of their commit. Streams are read as committed, because a
 * failover can give an uncommitted version to another entry.
 */
export function showsRequired(
  { committed, stream, prefix }: ConsistencyOptions & { readonly stream?: unknown; readonly prefix?: unknown },
  { linearizable }: Consistency,
): boolean {
  return !linearizable && (committed ?? stream ?? prefix) === undefined;
}

function notBoolean(name: string, value: unknown): TypeError {
  return new TypeError(`${name} must be true or false, not ${JSON.stringify(value)}`);
}

/** The sentences that `guardsOf` adds to an error. */
const ADVICE = {
  list: '. To read without a master, pass linearizable: false, which may miss recent appends',
  read:
    '. To read without a master, pass linearizable: false, which may miss recent appends, or committed: false, ' +
    'which also shows entries that a failover may discard',
  position: '. To read an entry that a node holds and does not know to be committed, pass committed: false',
} as const;

interface GuardedRead extends Consistency {
  /** The read waits for an entry, because of `minSeq` or its session. */
  readonly hasPosition?: boolean;
  /** The read is a list, which has no option `committed`. */
  readonly isList?: boolean;
}

/**
 * Returns the options for the first request of a read. They end a linearizable read after `retryMs`. If a
 * read fails where a weaker one could succeed, they mark its error as `unconfirmed` and add the option for
 * that read. The error keeps its class.
 */
export function guardsOf(nodes: Nodes, { linearizable, committed, hasPosition, isList }: GuardedRead): ReadGuards {
  if (linearizable) return { confirmMs: nodes.confirmMs, explain: advising(isList ? ADVICE.list : ADVICE.read) };
  return committed && hasPosition ? { explain: advising(ADVICE.position) } : {};
}

function advising(advice: string): (error: RlogError) => RlogError {
  return (error) =>
    isOutage(error) ? Object.assign(copyOf(error, error.message + advice), { unconfirmed: true }) : error;
}

/** Returns an error's message without the client's options, for a program whose users cannot pass them. */
export function withoutAdvice({ message }: Error): string {
  const advice = Object.values(ADVICE).find((each) => message.endsWith(each));
  return advice === undefined ? message : message.slice(0, -advice.length);
}

/** Whether the error may be due to a missing master or majority, as opposed to the request or the load. */
function isOutage(error: RlogError): boolean {
  // A node whose head is below `minSeq` lacks the entry, so no option would make it show that entry.
  if (error instanceof TimeoutError) return !(Number(error.problem?.head) < Number(error.problem?.minSeq));
  const isLoad = isRefusal(error, 'overloaded') || (error instanceof RefusedError && error.status === 429);
  return isRetriable(error) && !isLoad;
}
