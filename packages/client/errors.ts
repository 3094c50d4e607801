/**
 * Defines the errors of the client, and builds them from responses and network failures. Each error says in
 * `stored` what became of the append.
 */
import { showInvisible } from './names';
import type { ProblemKind } from './problem-kind';
import { withoutCredentials } from './transport/address';
import { type NetworkFailure, networkFailureOf } from './transport/network-failure';
import type { TransportResponse } from './transport/transport';

/**
 * The outcome of a failed append:
 *
 * - `false`: the entry is in no log, and never will be. The error of a read has this value too.
 * - `true`: the entry is in the master's log. Until it is committed, a failover can still discard it.
 * - `'unknown'`: the entry may be stored. Append it again with the same id, which creates no duplicate.
 */
export type Stored = boolean | 'unknown';

/** The body of an error response (RFC 9457). Each type of problem may add further members. */
export interface Problem {
  /** The path `/problems/<name>`. A `GET` of this path at any node explains the problem. */
  readonly type?: string;
  readonly title?: string;
  readonly status: number;
  readonly detail?: string;
  readonly stored?: Stored;
  readonly [member: string]: unknown;
}

/** The base class of the client's errors. A message shows its invisible characters as `\uXXXX`. */
export class RlogError extends Error {
  /** The ids of a failed append's entries, in order. A retry with these ids stores nothing twice. */
  declare readonly ids?: readonly string[];
  /** The id of a failed append's entry, if `ids` has exactly one. */
  declare readonly id?: string;
  /**
   * True if a read has failed because no master confirmed it, or no node knew that the entry it waited for is
   * committed. The read may succeed later, and the message names the option with which it needs no master.
   */
  declare readonly unconfirmed?: true;

  constructor(
    message: string,
    /**
     * Whether the append's entry is in the log: `true`, `false` or `'unknown'`. The value covers all attempts
     * of the call, not only the last. After `'unknown'`, you can safely append again with the error's `ids`.
     */
    readonly stored: Stored,
    options?: ErrorOptions,
  ) {
    super(showInvisible(message), options);
    this.name = new.target.name;
  }

  /**
   * Returns this error with the given `stored` and `ids`, as a copy if they differ. The client uses it to add
   * what it knows from earlier attempts.
   */
  withStored(stored: Stored, ids: readonly string[] | undefined = this.ids): this {
    if (stored === this.stored && ids === this.ids) return this;
    return Object.assign(copyOf(this, this.message), { stored }, ids && { ids }, ids?.length === 1 && { id: ids[0] });
  }
}

/**
 * Returns a copy of the error with this message. One failure may end many calls, so an error is copied before
 * it is changed for one of them.
 */
export function copyOf<Failure extends RlogError>(error: Failure, text: string): Failure {
  const message = showInvisible(text);
  const copy = new Error(message, 'cause' in error ? { cause: error.cause } : {});
  Object.setPrototypeOf(copy, Object.getPrototypeOf(error) as object);
  return Object.assign(copy, error, { stack: error.stack?.replace(error.message, () => message) });
}

/**
 * A node, or a proxy in front of it, responded with an error. `kind` names the problem, and `stored` says
 * whether the entry may be in the log all the same.
 */
export class RefusedError extends RlogError {
  constructor(
    readonly problem: Problem,
    /** The response's `Retry-After` in milliseconds, or null if it has none. */
    readonly retryAfterMs: number | null = null,
  ) {
    const { title = 'the request was refused', detail, status, stored } = problem;
    super(
      `${title}${detail === undefined ? '' : `: ${detail}`} (${status})`,
      stored ?? (status < 500 ? false : 'unknown'),
    );
  }

  /** The HTTP status of the response. */
  get status(): number {
    return this.problem.status;
  }

  /**
   * The name of the problem, such as `no-quorum`. It is '' if the response is not a node's problem, as with
   * the error page of a proxy.
   */
  get kind(): ProblemKind | '' {
    return (/^\/problems\/(.+)$/.exec(this.problem.type ?? '')?.[1] ?? '') as ProblemKind | '';
  }
}

/** An append was refused because a stream did not have the `expectedVersion`. */
export class ConflictError extends RefusedError {
  /** The name of the stream whose version did not match. */
  get stream(): string {
    return this.problem.stream as string;
  }

  /** The version that the stream had. */
  get version(): number {
    return this.problem.version as number;
  }

  /** The seq of the stream's last entry. Read with this `minSeq` before you decide again. */
  get seq(): number {
    return this.problem.seq as number;
  }

  /** The number of the line whose condition failed, counted from 1. Only a bulk append's conflict has it. */
  get line(): number | undefined {
    return this.problem.line as number | undefined;
  }
}

/** Returns whether `error` is a `RefusedError` of this `kind`, and narrows its type. */
export function isRefusal<Kind extends ProblemKind>(
  error: unknown,
  kind: Kind,
): error is (Kind extends 'wrong-expected-version' ? ConflictError : RefusedError) & { readonly kind: Kind } {
  return error instanceof RefusedError && error.kind === kind;
}

/**
 * The call's deadline has passed, or its `AbortSignal.timeout` has fired. If `stored` is true, the entry goes
 * on replicating. It can still be lost with its master, so retry with its id.
 */
export class TimeoutError extends RlogError {
  constructor(
    message: string,
    stored: Stored,
    /**
     * The node's report of the timeout, with members such as `seq`, `acks` and `committed`. It is null if no
     * response came.
     */
    readonly problem: Problem | null,
    options?: ErrorOptions,
  ) {
    super(message, stored, options);
  }
}

/** No node answered, or the connection was lost. */
export class UnreachableError extends RlogError {}

/**
 * Ends an attempt that the client abandons in order to send the request again, usually to a better node. The
 * error is internal: it does not count against the retry budget, so callers never see it.
 */
export class MovedError extends UnreachableError {
  /** @param to the address of the better node, or null if none is known */
  constructor(
    message: string,
    readonly to: string | null = null,
  ) {
    super(message, 'unknown');
  }
}

/**
 * Reports that an address has answered neither a request nor a probe. The class is internal, and callers see
 * an `UnreachableError`.
 */
export class SilenceError extends UnreachableError {
  override name = 'UnreachableError';

  /**
   * @param silentSince the time at which the silence began, by the client's clock (transport/clock.ts). The
   * call's retry budget counts from then.
   * @param failure the failure of the last probe, or null if that probe timed out
   */
  constructor(
    url: string,
    readonly silentSince: number,
    readonly silentMs: number,
    failure: NetworkFailure | null,
  ) {
    super(silenceText(url, Math.round(silentMs / 1000), failure), 'unknown');
  }
}

function silenceText(url: string, seconds: number, failure: NetworkFailure | null): string {
  if (failure?.isLocal)
    return `a request has waited at ${url}, and for ${seconds} s this client could not send a probe there: ${failure.reason}`;
  const lastProbe = failure === null ? '' : `; the last probe failed: ${failure.reason}`;
  return `${url} does not answer: neither a request nor a probe was answered in ${seconds} s${lastProbe}`;
}

/**
 * The call's `signal` was aborted, and `cause` is the signal's reason. A writer also rejects with this error
 * after one of its earlier appends has failed.
 */
export class AbortedError extends RlogError {}

/** Returns the error for a response that ended early. */
export function cutOffError(url: string, cause: unknown): UnreachableError {
  const { reason } = networkFailureOf(cause);
  return new UnreachableError(`the connection to ${url} was lost: ${reason}`, 'unknown', { cause });
}

/** Returns the error for a request that got no response. */
export function lostError(url: string, cause: unknown): RlogError {
  const { reason, isUnsent, certificateFault } = networkFailureOf(cause);
  // The `fetch` of Next.js throws an error with a `digest` to stop a prerender. The build fails unless the
  // error that reaches Next.js still has that digest.
  const { digest } = Object(cause) as { readonly digest?: unknown };
  if (typeof digest === 'string') return Object.assign(new RlogError(reason, false, { cause }), { digest });
  const message =
    certificateFault === null ? `${url} does not answer: ${reason}` : `the certificate of ${url} ${certificateFault}`;
  return new UnreachableError(message, isUnsent ? false : 'unknown', { cause });
}

/** Returns the error for an aborted signal, which is a `TimeoutError` if `AbortSignal.timeout` has fired. */
export function abortedError(signal: AbortSignal, stored: Stored): RlogError {
  const cause: unknown = signal.reason;
  const isTimeout = (Object(cause) as { readonly name?: string }).name === 'TimeoutError';
  return isTimeout
    ? new TimeoutError('no answer came in time', stored, null, { cause })
    : new AbortedError('the call was aborted', stored, { cause });
}

/**
 * Returns the error for a problem. Only a node's 504 becomes a `TimeoutError`, because a proxy's 504 says
 * nothing about the entry.
 */
export function errorOf(problem: Problem, retryAfterMs: number | null = null): RefusedError | TimeoutError {
  if (problem.type === '/problems/wrong-expected-version') return new ConflictError(problem);
  const refused = new RefusedError(problem, retryAfterMs);
  const isTimeout = refused.status === 504 && refused.kind !== '';
  return isTimeout ? new TimeoutError(refused.message, refused.stored, problem) : refused;
}

/** Reads the body of a response that is not 2xx, and returns its error. */
export async function refusalOf(response: Response): Promise<RlogError> {
  return refusalIn(response, await response.text().catch(() => ''));
}

/** Returns the error for a response that is not 2xx, and whose body has already been read. */
export function refusalIn(response: TransportResponse, body: string): RlogError {
  const seconds = Number(response.headers.get('Retry-After') ?? Number.NaN);
  const { status } = response;
  // This title is only a fallback, because a node's problem has its own.
  const title = `${response.url || 'the address'} is not answered by a node`;
  const problem = problemIn(body);
  // The redirect's query is dropped, because the URL of a sign-in page can hold secrets.
  const target = response.headers.get('Location')?.split(/[?#]/)[0];
  const redirect = target !== undefined &&
    problem.type === undefined && { detail: `it redirects to ${withoutCredentials(target)}` };
  return errorOf({ title, ...problem, ...redirect, status }, Number.isFinite(seconds) ? seconds * 1_000 : null);
}

function problemIn(text: string): Partial<Problem> {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' && value !== null ? value : {};
  } catch {
    // A body that is not JSON is probably the error page of a proxy. Its title or text becomes the detail.
    const title = /<title>([^<]+)</i.exec(text)?.[1];
    const summary = (title ?? text.replace(/<[^<>]*>/g, ' '))
      .replace(/[\s\p{Cc}]+/gu, ' ')
      .trim()
      .slice(0, 200);
    if (summary === '') return {};
    return { detail: /^\s*</.test(text) ? `it returns the web page "${summary}"` : summary };
  }
}

/**
 * The reason why a consumer or subscription cannot continue:
 *
 * - `fenced`: another instance of the consumer has taken over.
 * - `trimmed`: entries after the position were trimmed.
 * - `other-history`: the log lacks entries that were already read or committed. It was replaced or restored
 *   from a backup, or an operator has forced it to continue without a majority.
 * - `too-large`: the handler's output for one entry, or for one atomic append, exceeds the limits of an
 *   append.
 * - `not-a-consumer`: an ordinary stream has the consumer's name.
 * - `other-input`: the position was reached with other values of `stream`, `prefix` or `types`, or a
 *   rollback has skipped entries of the input.
 * - `stop-timeout`: a batch outlasted `stopTimeoutMs`, and may be handled again.
 * - `handler-timeout`: the handler or another callback outlasted `handlerTimeoutMs`.
 */
export type ConsumerFailure =
  | 'fenced'
  | 'trimmed'
  | 'other-history'
  | 'too-large'
  | 'not-a-consumer'
  | 'other-input'
  | 'stop-timeout'
  | 'handler-timeout';

/** Returns the words by which an error message names a consumer. The name '' stands for a subscription. */
export function subjectOf(consumer: string): string {
  return consumer === '' ? 'the subscription' : `consumer "${consumer}"`;
}

/**
 * A consumer or a subscription has stopped, and `reason` says why. The error has no `ids`, and a consumer's
 * `stored` is always `'unknown'`. To learn which batches a consumer has committed, read its position with
 * `streamInfo`.
 */
export class ConsumerError extends RlogError {
  constructor(
    /** The name of the consumer, or '' for a subscription. */
    readonly consumer: string,
    readonly reason: ConsumerFailure,
    detail: string,
    options?: ErrorOptions,
  ) {
    super(`${subjectOf(consumer)} stopped: ${detail}`, consumer === '' ? false : 'unknown', options);
  }
}

/**
 * The reason why an entry has no value:
 *
 * - `schema`: the message is not JSON, or fails the schema. This includes the mask of an erased entry.
 * - `erased`: an erasure has left the entry blank, so no schema could read it.
 * - `unknown-type`: the view has no schema for the entry's type.
 */
export type InvalidValueReason = 'schema' | 'erased' | 'unknown-type';

/** An entry in the log has no valid value, and `reason` says why. */
export class InvalidValueError extends RlogError {
  constructor(
    message: string,
    readonly reason: InvalidValueReason,
    /** The seq of the entry. */
    readonly seq: number,
    options?: ErrorOptions,
  ) {
    super(message, false, options);
  }
}

const isPlainInstance = Function.prototype[Symbol.hasInstance];

// The loop below makes `instanceof` also accept the errors of another copy of this package.
const CLASSES = {
  RlogError,
  RefusedError,
  ConflictError,
  TimeoutError,
  UnreachableError,
  AbortedError,
  ConsumerError,
  InvalidValueError,
};
for (const [name, errorClass] of Object.entries(CLASSES)) {
  // A minifier renames classes, but not the keys of an object, so the key restores the class's name.
  Object.defineProperty(errorClass, 'name', { value: name });
  Object.defineProperty(errorClass, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      return isPlainInstance.call(this, value) || (this === errorClass && isOfAnotherCopy(value, name));
    },
  });
}

/**
 * Returns whether `value` is an error of the class `name` from another copy of this package. A program can
 * load several copies or releases, each with its own classes, so the classes are compared by name.
 */
function isOfAnotherCopy(value: unknown, name: string): boolean {
  if (typeof value !== 'object' || value === null || !('stored' in value)) return false;
  const names: unknown[] = [];
  for (let at: object | null = Object.getPrototypeOf(value); at !== null; at = Object.getPrototypeOf(at))
    names.push(at.constructor?.name);
  return names.includes(name) && names.includes('RlogError');
}
