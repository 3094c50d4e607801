/**
 * Implements `RlogClient.erase`. The master selects and counts the entries, and commits the erasure. This
 * file then waits for the members in short requests, so that the wait reports progress and survives a
 * failover.
 */
import { RlogError, TimeoutError } from './errors';
import { checked, type Names } from './options';
import { isTime, shown, TIME_RULE, type Time, timeText } from './read/time';
import type { CallOptions } from './transport/call';
import type { Nodes } from './transport/nodes';
import type { Reply } from './transport/reply';
import type { RequestSpec } from './transport/request-spec';
import { isRetriable, pause } from './transport/retries';

/** The entries to erase. `stream` and `prefix` add up, `headers` narrows them, and a `list` stands alone. */
export interface EraseSelection {
  readonly stream?: string | readonly string[] | undefined;
  /** A prefix is plain text: `clinic-7` also matches `clinic-70`. */
  readonly prefix?: string | readonly string[] | undefined;
  /** Selects the entries that have all these headers, with exactly these values. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** Single entries, such as those of a read. Only `seq` and `id` are sent. */
  readonly list?: readonly { readonly seq: number; readonly id: string }[] | undefined;
  /** Selects only the entries below this seq, or older than this time. */
  readonly before?: number | Time | undefined;
}

/** The options of `RlogClient.erase`. */
export interface EraseOptions extends EraseSelection {
  /**
   * The type of the event that each erased stream gets for its read models, or false for none. Only a dry run
   * may omit it, and it must be false with `before`.
   */
  readonly notice?: string | false | undefined;
  /** If true, the call only counts. */
  readonly dryRun?: boolean | undefined;
  /** The `upTo` of a dry run. No later entry is erased. */
  readonly upTo?: number | undefined;
  /** Your name, which every node logs. */
  readonly by?: string | undefined;
  /**
   * How long to wait for the members once the erasure is committed, in milliseconds. The default is 10
   * minutes.
   */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Is called about once a second while some members have not finished. */
  readonly onProgress?: ((unfinished: readonly UnfinishedMember[]) => void) | undefined;
}

/** A member that may still have erased data. */
export interface UnfinishedMember {
  readonly node: string;
  readonly isReachable: boolean;
  /** The bytes that the member has yet to rewrite, if it knows them. */
  readonly bytesLeft?: number;
  /** The reason why the member cannot go on, as a sentence. */
  readonly obstacle?: string;
}

/** The result of `RlogClient.erase`. */
export interface Erasure {
  /** The selected entries that were not blank yet. */
  readonly entries: number;
  /** Further such entries that are trimmed, but were still on the master's disk. */
  readonly trimmed: number;
  /** The number of their streams. With `hasMoreStreams` there are more than could be counted. */
  readonly streams: number;
  readonly hasMoreStreams?: true;
  /** A few of those streams, chosen to differ. */
  readonly names: readonly string[];
  /** The number of streams that get a notice. */
  readonly notices: number;
  /** The last seq that was counted. */
  readonly upTo: number;
  /** The number of matching entries after `upTo`, which are kept. */
  readonly later: number;
  /** Names the part of the selection that has matched nothing, which `before` allows. */
  readonly warning?: string;
  /** The record index of the newest erasure, which the nodes log with `by`, or 0 if there is none. */
  readonly index: number;
  /** The members that have not finished the earlier erasures. Only a dry run can resolve with any. */
  readonly unfinished: readonly UnfinishedMember[];
  /** The copies that no erasure reaches, besides backups and the broker's files. */
  readonly copies: {
    readonly standbys: readonly string[];
    readonly removed: readonly string[];
    readonly committedStream: string | null;
    readonly rejectedQueue: string | null;
  };
}

const ERASE: Names<EraseOptions> = {
  stream: true,
  prefix: true,
  headers: true,
  list: true,
  before: true,
  notice: true,
  dryRun: true,
  upTo: true,
  by: true,
  timeoutMs: true,
  signal: true,
  onProgress: true,
};

export const ERASE_TIMEOUT_MS = 600_000;
/** The longest wait of one request, and so the interval of `onProgress`. */
const POLL_MS = 1_000;
/** The pause between two requests, which keeps a node that answers at once from being flooded. */
const PAUSE_MS = 50;
/** A request may take this much longer than it waits at the master, because a majority confirms it first. */
const GRACE_MS = 5_000;
const PATH = '/log/erase';
const UNFINISHED = '/problems/erasure-unfinished';

export async function erase(nodes: Nodes, options: EraseOptions): Promise<Erasure> {
  const { signal, timeoutMs = ERASE_TIMEOUT_MS, onProgress, ...request } = checked('erase', options, ERASE);
  const headers = { 'Content-Type': 'application/json' };
  const post: RequestSpec = { method: 'POST', path: PATH, headers, body: bodyOf(request), isIdempotent: true };
  const first = await ask(nodes, post, { signal }).catch((error: unknown) => {
    throw request.dryRun === true && error instanceof RlogError ? error.withStored(false) : error;
  });
  const deadlineMs = performance.now() + timeoutMs;
  let last = first;
  while (last.error !== null) {
    onProgress?.(last.answer.unfinished);
    const leftMs = deadlineMs - performance.now();
    if (leftMs <= 0) {
      const problem = { ...first.error?.problem, ...last.error.problem, status: 504 };
      throw new TimeoutError(last.error.message, true, problem);
    }
    last = (await poll(nodes, { index: first.answer.index, timeoutMs: Math.min(POLL_MS, leftMs) }, signal)) ?? last;
  }
  const { entries, trimmed, streams, hasMoreStreams, names, notices, upTo, later, warning, index } = first.answer;
  const { unfinished, copies } = last.answer;
  const rare = { ...(hasMoreStreams && { hasMoreStreams }), ...(warning !== undefined && { warning }) };
  return { entries, trimmed, streams, names, notices, upTo, later, ...rare, index, unfinished, copies };
}

/** @throws TypeError for a value that JSON would change or drop, since the call could then erase more */
function bodyOf({ before, list, headers, ...others }: EraseOptions): string {
  if (before !== undefined && !Number.isSafeInteger(before) && !isTime(before))
    throw new TypeError(`before must be a seq, or ${TIME_RULE}, not ${shown(before)}`);
  for (const [name, value] of Object.entries(headers ?? {}))
    if (typeof value !== 'string') throw new TypeError(`the header ${name} must be a string, not ${typeof value}`);
  const bound = isTime(before) ? timeText(before) : before;
  const listed = list?.map(({ seq, id }) => ({ seq, id }));
  return JSON.stringify({ ...others, headers, list: listed, before: bound, timeoutMs: 0 });
}

interface Polled {
  /** The node's answer, which is the body of a problem while a member has not finished. */
  readonly answer: Erasure;
  /** The node's report that some members have not finished, or null if all have. */
  readonly error: TimeoutError | null;
}

/**
 * A report of unfinished members counts as an answer. The transport would retry it, and so lose the count.
 */
async function ask(nodes: Nodes, spec: RequestSpec, options: CallOptions): Promise<Polled> {
  const forMaster = (): RequestSpec => ({ ...spec, isForMaster: true, expectedStatus: 504 });
  for await (const polled of nodes.stream(forMaster, polledIn, options)) return polled;
  throw new Error('a JSON body has one value');
}

async function* polledIn(reply: Reply): AsyncGenerator<Polled, void> {
  if (reply.status !== 504) return yield { answer: await reply.json<Erasure>(), error: null };
  const error = await reply.refusal();
  if (!isUnfinishedErasure(error)) throw error;
  yield { answer: error.problem as unknown as Erasure, error };
}

/** Asks the master once more. Resolves with null if no master answers, as during a failover. */
async function poll(
  nodes: Nodes,
  { index, timeoutMs }: { readonly index: number; readonly timeoutMs: number },
  signal: AbortSignal | undefined,
): Promise<Polled | null> {
  await pause(PAUSE_MS, signal, nodes.clock);
  const spec = { path: PATH, query: { index, timeoutMs: Math.ceil(timeoutMs) } };
  try {
    return await ask(nodes, spec, { signal, timeoutMs: timeoutMs + GRACE_MS });
  } catch (error) {
    if (!(error instanceof RlogError)) throw error;
    if (!signal?.aborted && (isRetriable(error) || error instanceof TimeoutError)) return null;
    // The erasure is committed, whatever has ended the wait.
    throw error.withStored('unknown');
  }
}

/** Whether the error says that an erasure is committed, but that some members have not finished it. */
export function isUnfinishedErasure(error: unknown): error is TimeoutError {
  return error instanceof TimeoutError && error.problem?.type === UNFINISHED;
}
