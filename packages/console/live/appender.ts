/**
 * Appends an entry from the console, and waits for its write concern.
 *
 * A waiting request occupies a connection, and a browser opens only six connections to a node, for all tabs
 * together. So at most `HELD_MAX` appends of a tab wait in an open request. Any further append is sent with a
 * short timeout, and the page then polls the master for the entry's replication.
 */

import { pause } from '#client/transport/retries';
import { type AppendOutcome, type AppendRequest, type Receipt, Refusal } from '../model/source';
import { versionConflict } from '../model/version-conflict';
import { detailOf, type HttpResponse, type NodeRequests, type Problem } from './node-requests';

/** The number of appends of this tab that may hold a connection for their whole wait. */
const HELD_MAX = 2;
/** The timeout of any further append, and also the pause between its polls. */
const SHORT_MS = 1_000;

interface WaitOptions {
  readonly signal: AbortSignal;
  /**
   * Reports the progress of a polled append before each pause. The master does not list such an append as
   * waiting, because no request for it is open.
   */
  readonly onProgress: (receipt: Receipt) => void;
}

export class Appender {
  private held = 0;

  constructor(
    private readonly requests: NodeRequests,
    /** Returns the id of the master, or null if no master is known. */
    private readonly master: () => string | null,
  ) {}

  /** Resolves with the outcome, even if the append failed. Rejects only if the node refuses the token. */
  async append(request: AppendRequest, { signal, onProgress }: WaitOptions): Promise<AppendOutcome> {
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
      const last = mustPoll ? await this.pollReplication(answer, request, { elapsedMs, signal, onProgress }) : answer;
      return outcomeOf(request, last, elapsedMs());
    } catch (error) {
      return unanswered(error, signal, elapsedMs());
    } finally {
      if (isHeld) this.held -= 1;
    }
  }

  /**
   * Polls the replication of an entry whose append has timed out (504), and returns the last response.
   * Polling ends with any other response, or when the caller's own timeout has passed.
   */
  private async pollReplication(
    answer: HttpResponse,
    { w, timeoutMs }: AppendRequest,
    { elapsedMs, signal, onProgress }: WaitOptions & { readonly elapsedMs: () => number },
  ): Promise<HttpResponse> {
    const { seq, id } = answer.body as Problem;
    // A failover between two polls can give the seq to another entry, whose acks must not count. The
    // parameter `holds` therefore names the entry, as `SEQ:EPOCH:ID` without the epoch.
    const holds = id === undefined ? '' : `&holds=${encodeURIComponent(`${seq}::${id}`)}`;
    const concern = w === null ? '' : `w=${w}&`;
    let last = answer;
    while (isConcernTimeout(last) && (timeoutMs === null || elapsedMs() < timeoutMs)) {
      onProgress(last.body as Receipt);
      await pause(SHORT_MS, signal);
      signal.throwIfAborted();
      const path = `/messages/${seq}/replication?${concern}timeoutMs=0${holds}`;
      last = await this.requests.ask({ node: this.master(), path, signal });
    }
    return last;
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
  if (answer.isOk) {
    const { seq, version, w, acks } = answer.body as Receipt & { readonly version?: number };
    return { status: 'acknowledged', seq, version, w, acks, elapsedMs };
  }
  const { type, version = 0, seq = null, stored = 'unknown' } = (answer.body ?? {}) as Problem;
  const failure = stored === false ? 'refused' : 'unknown';
  // The seq in this problem belongs to the stream's last entry, so it must not be shown as this append's seq.
  if (type?.endsWith('/wrong-expected-version') === true)
    return { status: failure, seq: null, detail: versionConflict(request, version), stored, elapsedMs };
  const status = isConcernTimeout(answer) ? 'timeout' : failure;
  return { status, seq, detail: detailOf(answer), stored, elapsedMs };
}

/**
 * Returns the outcome `unknown`, because an unanswered request may still have arrived. Rethrows a token
 * refusal.
 */
function unanswered(error: unknown, signal: AbortSignal, elapsedMs: number): AppendOutcome {
  if (error instanceof Refusal && error.kind === 'token') throw error;
  const gone = 'You have stopped waiting. The entry stays if the master has accepted it.';
  const detail = signal.aborted ? gone : messageOf(error);
  return { status: 'unknown', seq: null, detail, stored: 'unknown', elapsedMs };
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
