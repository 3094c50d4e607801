/**
 * Appends an entry, and waits for its write concern. A request that waits keeps a connection, of which
 * a browser has six for a node: of all tabs together. So only the first appends of a tab wait for as
 * long as they like; of the others the node is asked again and again.
 */

import { pause } from '#client/transport/retries';
import { type AppendOutcome, type AppendRequest, type Receipt, Refusal } from '../model/source';
import { versionConflict } from '../model/version-conflict';
import { detailOf, type HttpResponse, type NodeRequests, type Problem } from './node-requests';

/** Appends of this tab that may keep a connection. */
const HELD_MAX = 2;
/** For how long the others wait at first, and how often they ask then. */
const SHORT_MS = 1_000;

interface Waiting {
  readonly signal: AbortSignal;
  /** Told each time that the node is asked: the master lists no client that waits like this. */
  readonly taken: (receipt: Receipt) => void;
}

export class Appender {
  private held = 0;

  constructor(
    private readonly requests: NodeRequests,
    /** Id of the master; null: none is known. */
    private readonly master: () => string | null,
  ) {}

  /** Rejects with a `Refusal` of the kind `token` when the node asks for one. */
  async append(request: AppendRequest, { signal, taken }: Waiting): Promise<AppendOutcome> {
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
      const isOver = isHeld || timeoutMs === request.timeoutMs || answer.status !== 504;
      const last = isOver ? answer : await this.waitFor(answer, request, { elapsedMs, signal, taken });
      return outcomeOf(request, last, elapsedMs());
    } catch (error) {
      return unanswered(error, signal, elapsedMs());
    } finally {
      if (isHeld) this.held -= 1;
    }
  }

  /** The entry is in the log. Asks until its write concern is met, or the time is over. */
  private async waitFor(
    answer: HttpResponse,
    { w, timeoutMs }: AppendRequest,
    { elapsedMs, signal, taken }: Waiting & { readonly elapsedMs: () => number },
  ): Promise<HttpResponse> {
    const { seq } = answer.body as Receipt;
    const concern = w === null ? '' : `w=${w}&`;
    let last = answer;
    while (last.status === 504 && (timeoutMs === null || elapsedMs() < timeoutMs)) {
      taken(last.body as Receipt);
      await pause(SHORT_MS, signal);
      signal.throwIfAborted();
      const path = `/messages/${seq}/replication?${concern}timeoutMs=0`;
      last = await this.requests.ask({ node: this.master(), path, signal });
    }
    return last;
  }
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
  const refused = stored === false ? 'refused' : 'unknown';
  // The problem's seq is that of the stream's last entry.
  if (type?.endsWith('/wrong-expected-version') === true)
    return { status: refused, seq: null, detail: versionConflict(request, version), stored, elapsedMs };
  const status = answer.status === 504 && stored === true ? 'timeout' : refused;
  return { status, seq, detail: detailOf(answer), stored, elapsedMs };
}

/** A request without an answer may have arrived. */
function unanswered(error: unknown, signal: AbortSignal, elapsedMs: number): AppendOutcome {
  if (error instanceof Refusal && error.kind === 'token') throw error;
  const gone = 'You have stopped waiting. The entry stays if the master has accepted it.';
  const detail = signal.aborted ? gone : error instanceof Error ? error.message : String(error);
  return { status: 'unknown', seq: null, detail, stored: 'unknown', elapsedMs };
}
