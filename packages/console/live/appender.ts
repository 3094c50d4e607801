/**
 * Appends an entry from the console, and waits for its write concern.
 *
 * A waiting request occupies a connection, and a browser opens only six connections to a node, for all tabs
 * together. So at most `HELD_MAX` appends of a tab wait in an open request. Any further append is sent with a
 * short timeout, and the page then polls the master for the entry's replication.
 */

import { RefusedError } from '#client/errors';
import { pause } from '#client/transport/retries';
import { mayHaveStored, verdictOf } from '#client/transport/stored';
import { type AppendFailure, type AppendOutcome, type AppendRequest, type Receipt, Refusal } from '../model/source';
import { versionConflict } from '../model/version-conflict';
import { detailOf, type HttpResponse, type NodeRequests, type Problem } from './node-requests';

/** The number of appends of this tab that may hold a connection for their whole wait. */
const HELD_MAX = 2;
/** The timeout of any further append, and also the pause between its polls. */
const SHORT_MS = 1_000;
/** The statuses that refuse the request itself: it is invalid, too large, or in conflict with the log. */
const FINAL_STATUSES: readonly number[] = [400, 409, 410, 413];

interface WaitOptions {
  readonly signal: AbortSignal;
  /**
   * Reports the progress of a polled append before each pause. The master does not list such an append as
   * waiting, because no request for it is open.
   */
  readonly onReceipt: (receipt: Receipt) => void;
}

export class Appender {
  private held = 0;

  constructor(
    private readonly requests: NodeRequests,
    /** Returns the id of the master, or null if no master is known. */
    private readonly master: () => string | null,
  ) {}

  /**
   * Resolves with the outcome, even if the append failed. Rejects only if the node refuses the token of the
   * append itself.
   */
  async append(request: AppendRequest, { signal, onReceipt }: WaitOptions): Promise<AppendOutcome> {
    const startedAt = performance.now();
    const elapsedMs = () => Math.round(performance.now() - startedAt);
    const isHeld = this.held < HELD_MAX;
    const timeoutMs = isHeld ? request.timeoutMs : Math.min(request.timeoutMs ?? SHORT_MS, SHORT_MS);
    if (isHeld) this.held += 1;
    try {
      const answer = await this.requests.ask({
        node: this.master(),
        path: '/messages',
        method: 'POST',
        body: bodyOf(request, timeoutMs),
        signal,
      });
      const isTimeoutShortened = timeoutMs !== request.timeoutMs;
      const mustPoll = isTimeoutShortened && isConcernTimeout(answer);
      if (!mustPoll) return outcomeOf(request, answer, elapsedMs());
      return await this.pollReplication(answer, request, { elapsedMs, signal, onReceipt });
    } catch (error) {
      if (error instanceof Refusal && error.kind === 'token') throw error;
      return unanswered(error, signal, elapsedMs());
    } finally {
      if (isHeld) this.held -= 1;
    }
  }

  /**
   * Polls the replication of an entry whose append has timed out (504). Polling ends with any other
   * response, or when the caller's own timeout has passed.
   *
   * The master has stored the entry by then. A poll that fails says nothing about that, even if its problem
   * has `stored: false`, so the append's outcome is then unknown.
   */
  private async pollReplication(
    answer: HttpResponse,
    request: AppendRequest,
    { elapsedMs, signal, onReceipt }: WaitOptions & { readonly elapsedMs: () => number },
  ): Promise<AppendOutcome> {
    const { w, timeoutMs } = request;
    const { seq = null, id } = answer.body as Problem;
    // A failover between two polls can give the seq to another entry, whose acks must not count. The
    // parameter `holds` therefore names the entry, as `SEQ:EPOCH:ID` without the epoch.
    const holds = id === undefined ? '' : `&holds=${encodeURIComponent(`${seq}::${id}`)}`;
    const concern = w === null ? '' : `w=${w}&`;
    let last = answer;
    try {
      while (isConcernTimeout(last) && (timeoutMs === null || elapsedMs() < timeoutMs)) {
        onReceipt(last.body as Receipt);
        await pause(SHORT_MS, signal);
        signal.throwIfAborted();
        const path = `/messages/${seq}/replication?${concern}timeoutMs=0${holds}`;
        last = await this.requests.ask({ node: this.master(), path, signal });
      }
    } catch (error) {
      return { ...unanswered(error, signal, elapsedMs()), seq };
    }
    if (last.isOk) return acknowledged(last, elapsedMs());
    if (isConcernTimeout(last)) return outcomeOf(request, last, elapsedMs());
    return { status: 'unknown', seq, detail: detailOf(last), stored: 'unknown', elapsedMs: elapsedMs() };
  }
}

/**
 * Returns whether the write concern has timed out for an entry that the master has stored. The status alone
 * does not show that, because a proxy can also answer 504.
 */
function isConcernTimeout({ status, body }: HttpResponse): boolean {
  return status === 504 && (body as Problem | null)?.stored === true;
}

function bodyOf(request: AppendRequest, timeoutMs: number | null): unknown {
  const { message, w, id, expectedSeq, stream, type, expectedVersion } = request;
  return {
    message,
    stream,
    type,
    expectedVersion,
    ...(w !== null && { w }),
    ...(timeoutMs !== null && { timeoutMs }),
    ...(id !== null && { id }),
    ...(expectedSeq !== null && { expectedSeq }),
  };
}

function outcomeOf(request: AppendRequest, answer: HttpResponse, elapsedMs: number): AppendOutcome {
  if (answer.isOk) return { ...acknowledged(answer, elapsedMs), repeated: answer.status === 200 };
  const problem = (answer.body ?? {}) as Problem;
  const error = new RefusedError({ ...problem, status: answer.status });
  const verdict = verdictOf(error);
  const failure = mayHaveStored(verdict) ? 'unknown' : 'refused';
  const status = isConcernTimeout(answer) ? 'timeout' : failure;
  const isConflict = error.kind === 'wrong-expected-version';
  const detail = isConflict ? versionConflict(request, problem.version ?? 0) : detailOf(answer);
  const isFinal = status === 'refused' && FINAL_STATUSES.includes(answer.status);
  // The seq in a refusal belongs to another entry, such as the stream's last one.
  return { status, seq: status === 'refused' ? null : (problem.seq ?? null), detail, isFinal, ...verdict, elapsedMs };
}

function acknowledged({ body }: HttpResponse, elapsedMs: number): Exclude<AppendOutcome, AppendFailure> {
  // The receipt for the repeat of a trimmed entry has neither `w` nor `acks`.
  const { seq, version, w = null, acks = [] } = body as Partial<Receipt> & { seq: number; version?: number };
  return { status: 'acknowledged', seq, version, w, acks, elapsedMs };
}

/** Returns the outcome `unknown`, because an unanswered request may still have arrived. */
function unanswered(error: unknown, signal: AbortSignal, elapsedMs: number): AppendFailure {
  const detail = signal.aborted ? 'You stopped waiting.' : messageOf(error);
  return { status: 'unknown', seq: null, detail, stored: 'unknown', elapsedMs };
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
