/**
 * Builds and sends error responses as problem details (RFC 9457). A `Problem` is a plain value that a handler
 * passes to `sendProblem`. Code that cannot return a problem throws it inside a `ProblemError`, which the app
 * catches and sends.
 */
import type { Context } from 'koa';
import { showInvisible } from '#protocol/names';
import { StorageError } from '#storage/log-store';
import { isRepairing } from '#storage/storage-fault';
import { PROBLEM_KINDS, type ProblemKind } from './problem-kinds';
import { respondWithText } from './text-response';

export { PROBLEM_KINDS, type ProblemKind };

/** One problem: the body and headers of an error response. */
export interface Problem {
  readonly kind: ProblemKind;
  /** A sentence about this occurrence, for a person. */
  readonly detail: string;
  /** Extension members of the body (RFC 9457 §3.2). */
  readonly members?: Readonly<Record<string, unknown>>;
  /** Additional headers of the response. */
  readonly headers?: Readonly<Record<string, string>>;
}

/**
 * One validation error in a request. `path` names the invalid field or parameter, and is '' for the body as a
 * whole. `message` says what the value must be.
 */
export interface RequestFault {
  readonly path: string;
  readonly message: string;
}

/** Returns the problem (400) that lists all validation errors of a request. */
export function invalidRequest(errors: readonly RequestFault[]): Problem {
  const detail = errors.map(({ path, message }) => (path === '' ? message : `${path}: ${message}`)).join('; ');
  return { kind: PROBLEM_KINDS.invalidRequest, detail, members: { errors } };
}

/**
 * Returns the JSON body of a response with this problem. `detail` shows the invisible characters of the names
 * in it, whereas the other fields keep theirs for programs.
 */
export function problemBody({ kind, detail, members }: Problem): string {
  return JSON.stringify({
    type: `/problems/${kind.name}`,
    title: kind.title,
    status: kind.status,
    detail: showInvisible(detail),
    ...members,
  });
}

/** Answers the request with this problem. */
export function sendProblem(ctx: Context, problem: Problem): void {
  const headers = [...Object.entries(problem.headers ?? {}).flat(), 'Content-Type', PROBLEM_MEDIA_TYPE];
  respondWithText(ctx, { status: problem.kind.status, headers, text: problemBody(problem) });
  reportProblem(ctx, problem);
}

/** The event that the Koa app emits when a request, or a part of a request, is answered with a problem. */
export const PROBLEM_EVENT = 'problem';

/**
 * Emits `PROBLEM_EVENT` without answering the request. A bulk append can refuse some of its lines without
 * sending a problem response, and this function lets the app log those refusals too.
 */
export function reportProblem(ctx: Context, problem: Problem): void {
  ctx.app.emit(PROBLEM_EVENT, ctx, problem);
}

/**
 * Returns whether the request is an append, to this node or through `/nodes/:node`. Like the router, the
 * check ignores case and a trailing slash.
 */
export function isAppend({ method, path }: Context): boolean {
  return method === 'POST' && /^(?:\/nodes\/[^/]+)?\/messages\/?$/i.test(path);
}

/** The media type of problem details (RFC 9457 §6.1). */
export const PROBLEM_MEDIA_TYPE = 'application/problem+json';

/** Carries a problem to the app as an exception. */
export class ProblemError extends Error {
  constructor(
    readonly problem: Problem,
    options?: ErrorOptions,
  ) {
    super(`${problem.kind.name}: ${problem.detail}`, options);
    this.name = 'ProblemError';
  }
}

/**
 * Returns the problem with which to answer a thrown error, or null if the error is unexpected. The expected
 * errors are `ProblemError`, `StorageError`, and the errors of HTTP libraries that have a 4xx status.
 */
export function problemOf(error: unknown): Problem | null {
  if (error instanceof ProblemError) return error.problem;
  if (isRepairing(error))
    return { kind: PROBLEM_KINDS.notReady, detail: error.message, headers: { 'Retry-After': '1' } };
  if (error instanceof StorageError)
    return { kind: error.code === 'lost' ? PROBLEM_KINDS.lost : PROBLEM_KINDS.storage, detail: error.message };
  const { status, message } = httpErrorOf(error);
  if (status === 413) return { kind: PROBLEM_KINDS.tooLarge, detail: message };
  if (status === 415) return { kind: PROBLEM_KINDS.unsupportedMediaType, detail: message };
  if (status >= 400 && status < 500) return invalidRequest([{ path: '', message }]);
  return null;
}

/**
 * Returns the status and message that an HTTP library has put on its error. Such a message may be shown to
 * the client. An error without a status gets 500.
 */
function httpErrorOf(error: unknown): { readonly status: number; readonly message: string } {
  const { status, message } = (typeof error === 'object' && error !== null ? error : {}) as Record<string, unknown>;
  return { status: typeof status === 'number' ? status : 500, message: String(message) };
}
