/**
 * Describes error responses as problem details (RFC 9457). A problem is a value; a handler that cannot return
 * one throws it inside a `ProblemError`, and the app answers with it.
 */
import type { Context } from 'koa';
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
 * One fault of a request: where it is, and what the value must be. `path` is '' for the body as a
 * whole.
 */
export interface RequestFault {
  readonly path: string;
  readonly message: string;
}

/** The problem (400) with all faults of a request. */
export function invalidRequest(errors: readonly RequestFault[]): Problem {
  const detail = errors.map(({ path, message }) => (path === '' ? message : `${path}: ${message}`)).join('; ');
  return { kind: PROBLEM_KINDS.invalidRequest, detail, members: { errors } };
}

/** The JSON body of a response with this problem. */
export function problemBody({ kind, detail, members }: Problem): string {
  return JSON.stringify({ type: `/problems/${kind.name}`, title: kind.title, status: kind.status, detail, ...members });
}

/** Answers the request with this problem. */
export function sendProblem(ctx: Context, problem: Problem): void {
  const headers = [...Object.entries(problem.headers ?? {}).flat(), 'Content-Type', PROBLEM_MEDIA_TYPE];
  respondWithText(ctx, { status: problem.kind.status, headers, text: problemBody(problem) });
  reportProblem(ctx, problem);
}

/** The event by which the app learns that a request, or a part of it, gets a problem. */
export const PROBLEM_EVENT = 'problem';

export function reportProblem(ctx: Context, problem: Problem): void {
  ctx.app.emit(PROBLEM_EVENT, ctx, problem);
}

/** Is the request an append, here or at another node, as the router sees it? */
export function isAppend({ method, path }: Context): boolean {
  return method === 'POST' && /^(?:\/nodes\/[^/]+)?\/messages\/?$/i.test(path);
}

/** RFC 9457 §6.1. */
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
 * The problem to answer an error with: its own, that of a `StorageError` or of an HTTP
 * library's error; null for an unexpected error.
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

/** Errors of HTTP libraries carry a status and a message that may be shown to the client. */
function httpErrorOf(error: unknown): { readonly status: number; readonly message: string } {
  const { status, message } = (typeof error === 'object' && error !== null ? error : {}) as Record<string, unknown>;
  return { status: typeof status === 'number' ? status : 500, message: String(message) };
}
