/**
 * Defines the errors of the client. Each one says in `stored` what became of the append: `false` (it
 * is in no log and never will be), `true` (it is in the master's log), or `"unknown"` (append it
 * again with the same id: it is one entry). A read stores nothing: `false`.
 */
import type { ProblemKind } from './problem-kind';
import { withoutCredentials } from './transport/address';
import { type NetworkFailure, networkFailureOf } from './transport/network-failure';
import type { TransportResponse } from './transport/transport';

/** Whether an entry is in the log. */
export type Stored = boolean | 'unknown';

/** A refusal in the words of a node (RFC 9457), with the members that its type has. */
export interface Problem {
  /** `/problems/<name>`; opened at a node it explains the problem. */
  readonly type?: string;
  readonly title?: string;
  readonly status: number;
  readonly detail?: string;
  readonly stored?: Stored;
  readonly [member: string]: unknown;
}

/** What all errors of the client have in common. */
export class RlogError extends Error {
  /** Of an append: the ids of its entries, in order. A retry with them stores nothing twice. */
  declare readonly ids?: readonly string[];
  /** Of an append of one entry: its id. */
  declare readonly id?: string;

  constructor(
    message: string,
    /** Counts all attempts of the call, not only the last one. */
    readonly stored: Stored,
    options?: ErrorOptions,
  ) {
    super(message, options);
    this.name = new.target.name;
  }

  /** The same failure, where more is known of the entry than the last attempt tells. */
  withStored(stored: Stored, ids: readonly string[] | undefined = this.ids): this {
    if (stored === this.stored && ids === this.ids) return this;
    return Object.assign(copyOf(this, this.message), { stored }, ids && { ids }, ids?.length === 1 && { id: ids[0] });
  }
}

/** One failure may end many calls, so an error is copied before it is changed for one of them. */
export function copyOf<Failure extends RlogError>(error: Failure, message: string): Failure {
  const copy = new Error(message, 'cause' in error ? { cause: error.cause } : {});
  Object.setPrototypeOf(copy, Object.getPrototypeOf(error) as object);
  return Object.assign(copy, error, { stack: error.stack?.replace(error.message, () => message) });
}

/** A node answered, and did not do it. */
export class RefusedError extends RlogError {
  constructor(
    readonly problem: Problem,
    /** From `Retry-After`; null when the answer has none. */
    readonly retryAfterMs: number | null = null,
  ) {
    const { title = 'the request was refused', detail, status, stored } = problem;
    super(
      `${title}${detail === undefined ? '' : `: ${detail}`} (${status})`,
      stored ?? (status < 500 ? false : 'unknown'),
    );
  }

  /** HTTP status. */
  get status(): number {
    return this.problem.status;
  }

  /** Name of the problem, such as `no-quorum`; '' when the answer was no problem of a node. */
  get kind(): ProblemKind | '' {
    return (/^\/problems\/(.+)$/.exec(this.problem.type ?? '')?.[1] ?? '') as ProblemKind | '';
  }
}

/** A stream did not have the `expectedVersion`. */
export class ConflictError extends RefusedError {
  get stream(): string {
    return this.problem.stream as string;
  }

  /** The version that the stream had. */
  get version(): number {
    return this.problem.version as number;
  }

  /** Seq of the stream's last entry: read with this `minSeq` before deciding again. */
  get seq(): number {
    return this.problem.seq as number;
  }

  /** The line of a bulk append whose condition failed, from 1. */
  get line(): number | undefined {
    return this.problem.line as number | undefined;
  }
}

/** Whether a node refused with the problem of this name. */
export function isRefusal<Kind extends ProblemKind>(
  error: unknown,
  kind: Kind,
): error is (Kind extends 'wrong-expected-version' ? ConflictError : RefusedError) & { readonly kind: Kind } {
  return error instanceof RefusedError && error.kind === kind;
}

/** The time of the call passed. With `stored: true` the entry goes on replicating. */
export class TimeoutError extends RlogError {
  constructor(
    message: string,
    stored: Stored,
    /** What the node said: `seq`, `acks`, `committed` …; null when no answer came. */
    readonly problem: Problem | null,
    options?: ErrorOptions,
  ) {
    super(message, stored, options);
  }
}

/** No node answered, or the connection was lost. */
export class UnreachableError extends RlogError {}

/** Internal: the client has ended an attempt for a better way. It costs no retry, so no caller sees it. */
export class MovedError extends UnreachableError {
  /** @param to the better node, if one is known */
  constructor(
    message: string,
    readonly to: string | null = null,
  ) {
    super(message, 'unknown');
  }
}

/** Internal: an address has answered nothing, not even a probe. Callers see an `UnreachableError`. */
export class SilenceError extends UnreachableError {
  override name = 'UnreachableError';

  /**
   * @param silentSince by the client's clock (clock.ts); the call's retry budget counts from then
   * @param failure of the last probe; null if that has timed out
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

/** The caller's signal aborted; `cause` is its reason. */
export class AbortedError extends RlogError {}

/** The error for an answer that ended early. */
export function cutOffError(url: string, cause: unknown): UnreachableError {
  const { reason } = networkFailureOf(cause);
  return new UnreachableError(`the connection to ${url} was lost: ${reason}`, 'unknown', { cause });
}

/** The error for a request that got no answer. */
export function lostError(url: string, cause: unknown): RlogError {
  const { reason, isUnsent, certificateFault } = networkFailureOf(cause);
  // Next.js's `fetch` throws this to stop a prerender, and its build fails unless it gets the digest back.
  const { digest } = Object(cause) as { readonly digest?: unknown };
  if (typeof digest === 'string') return Object.assign(new RlogError(reason, false, { cause }), { digest });
  const message =
    certificateFault === null ? `${url} does not answer: ${reason}` : `the certificate of ${url} ${certificateFault}`;
  return new UnreachableError(message, isUnsent ? false : 'unknown', { cause });
}

/** The error for a signal that aborted. */
export function abortedError(signal: AbortSignal, stored: Stored): RlogError {
  const cause: unknown = signal.reason;
  const isTimeout = (Object(cause) as { readonly name?: string }).name === 'TimeoutError';
  return isTimeout
    ? new TimeoutError('no answer came in time', stored, null, { cause })
    : new AbortedError('the call was aborted', stored, { cause });
}

/** The error for a problem. A 504 that no node wrote is a proxy's, and tells nothing. */
export function errorOf(problem: Problem, retryAfterMs: number | null = null): RefusedError | TimeoutError {
  if (problem.type === '/problems/wrong-expected-version') return new ConflictError(problem);
  const refused = new RefusedError(problem, retryAfterMs);
  const isTimeout = refused.status === 504 && refused.kind !== '';
  return isTimeout ? new TimeoutError(refused.message, refused.stored, problem) : refused;
}

/** The error for an answer that is not 2xx. */
export async function refusalOf(response: Response): Promise<RlogError> {
  return refusalIn(response, await response.text().catch(() => ''));
}

/** As `refusalOf`, for a body that has been read. */
export function refusalIn(response: TransportResponse, body: string): RlogError {
  const seconds = Number(response.headers.get('Retry-After') ?? Number.NaN);
  const { status } = response;
  // A problem of a node has a title of its own.
  const title = `${response.url || 'the address'} is not answered by a node`;
  const problem = problemIn(body);
  // The query of a sign-in page can hold secrets.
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
    // The page of a proxy.
    const title = /<title>([^<]+)</i.exec(text)?.[1];
    const summary = (title ?? text.replace(/<[^<>]*>/g, ' '))
      .replace(/[\s\p{Cc}]+/gu, ' ')
      .trim()
      .slice(0, 200);
    if (summary === '') return {};
    return { detail: /^\s*</.test(text) ? `it returns the web page "${summary}"` : summary };
  }
}

/** Why a consumer cannot continue. */
export type ConsumerFailure =
  | 'fenced'
  | 'trimmed'
  | 'other-history'
  | 'too-large'
  | 'not-a-consumer'
  | 'other-input'
  | 'stop-timeout'
  | 'handler-timeout';

/** How a message names a consumer, or with '' a subscription. */
export function subjectOf(consumer: string): string {
  return consumer === '' ? 'the subscription' : `consumer "${consumer}"`;
}

/** A consumer or a subscription has stopped. Its stored position says which batches were committed. */
export class ConsumerError extends RlogError {
  constructor(
    /** Its name; '' for a subscription. */
    readonly consumer: string,
    readonly reason: ConsumerFailure,
    detail: string,
    options?: ErrorOptions,
  ) {
    super(`${subjectOf(consumer)} stopped: ${detail}`, consumer === '' ? false : 'unknown', options);
  }
}

const isPlainInstance = Function.prototype[Symbol.hasInstance];

const CLASSES = { RlogError, RefusedError, ConflictError, TimeoutError, UnreachableError, AbortedError, ConsumerError };
for (const [name, errorClass] of Object.entries(CLASSES)) {
  // A minifier renames classes, but not the keys of an object.
  Object.defineProperty(errorClass, 'name', { value: name });
  Object.defineProperty(errorClass, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      return isPlainInstance.call(this, value) || (this === errorClass && isOfAnotherCopy(value, name));
    },
  });
}

/**
 * A program can load several copies of this package, or releases of it. Their errors are recognised by the names
 * of their classes.
 */
function isOfAnotherCopy(value: unknown, name: string): boolean {
  if (typeof value !== 'object' || value === null || !('stored' in value)) return false;
  const names: unknown[] = [];
  for (let at: object | null = Object.getPrototypeOf(value); at !== null; at = Object.getPrototypeOf(at))
    names.push(at.constructor?.name);
  return names.includes(name) && names.includes('RlogError');
}

const OUTDATED = 'this node is of an earlier release';

/** The refusal of a node that lacks a feature, which another node may have. */
export function outdatedError({ problem }: RefusedError, lacks: string): RefusedError {
  return new RefusedError({ ...problem, detail: `${OUTDATED} and does not ${lacks}: upgrade it` });
}

export function isOutdatedNode(error: RlogError): boolean {
  return error instanceof RefusedError && error.problem.detail?.startsWith(OUTDATED) === true;
}
