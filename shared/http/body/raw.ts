/**
 * Reads the body of a request into a buffer. It decompresses the body, and enforces the limits on size,
 * memory and progress. Parsing is left to the caller, such as json.ts or the route for bulk appends.
 *
 * The rest of a refused body is read and discarded, without being decompressed. If the connection were closed
 * instead, a client that is still sending might not see the response.
 */
import type { IncomingMessage } from 'node:http';
import type { Readable } from 'node:stream';
import { createBrotliDecompress, createGunzip, createInflate } from 'node:zlib';
import { CLIENT_LIMITS } from '#process/node-settings';
import { invalidRequest, PROBLEM_KINDS, type Problem } from '../problem';

/**
 * The number of bytes that are parsed in one turn of the event loop. A longer bulk body takes several turns.
 */
export const SLICE_BYTES = 64 * 1024;

/** The bytes of the body, or the problem to answer with. */
export type RawBody = { readonly bytes: Buffer } | { readonly problem: Problem };

/**
 * Limits the total bytes of all bodies that are arriving, or that have arrived and are still being handled.
 * Without this budget, slow clients with large bodies could fill the memory before anything is parsed.
 */
export class BodyBudget {
  private used = 0;

  constructor(private readonly bytesMax: number) {}

  /**
   * Takes `bytes` from the budget. Returns false, and takes nothing, if there is not enough left.
   * @param overdraftBytes the amount by which the total may exceed the budget
   */
  take(bytes: number, overdraftBytes = 0): boolean {
    if (this.used + bytes > this.bytesMax + overdraftBytes) return false;
    this.used += bytes;
    return true;
  }

  /** Gives bytes back to the budget. */
  give(bytes: number): void {
    this.used -= bytes;
  }
}

/** Limits of one body, and of all bodies that arrive at one time. */
export interface BodyBounds {
  readonly bytesMax: number;
  /**
   * The budget that all bodies share. After a successful read, the caller must give the body's bytes back.
   */
  readonly budget?: BodyBudget | undefined;
  /**
   * The amount by which this body may exceed the budget, which is sized for ordinary bodies. The default is
   * 0.
   */
  readonly overdraftBytes?: number | undefined;
  /** The time after which a body that makes no progress is refused. The default is in `CLIENT_LIMITS`. */
  readonly stalledMs?: number | undefined;
  /**
   * Called once, when the body grows beyond `SLICE_BYTES`. The append route thus learns early of a request
   * that may block the event loop.
   */
  readonly onLarge?: (request: IncomingMessage) => void;
}

/**
 * Reads and decompresses the body. Never rejects, but resolves with a problem in these cases:
 *
 * - 400: The body is cut short, or cannot be decompressed.
 * - 408: The body makes too little progress.
 * - 413: The body has more than `bytesMax` bytes after decompression.
 * - 415: The Content-Encoding is unknown.
 * - 503: The budget has no room for the body.
 */
export function readRawBody(request: IncomingMessage, bounds: BodyBounds): Promise<RawBody> {
  const { bytesMax } = bounds;
  const encoding = request.headers['content-encoding'] ?? 'identity';
  const body = decompressed(request, encoding);
  if (body === null) return Promise.resolve({ problem: unknownEncoding(encoding) });
  if (Number(request.headers['content-length'] ?? 0) > bytesMax && encoding === 'identity') {
    request.resume();
    return Promise.resolve({ problem: tooLarge(bytesMax) });
  }
  return collect(body, bounds, request);
}

/**
 * Collects the chunks of `body`, which is the request itself or its decompressor.
 *
 * The function uses listeners, because `for await` costs a promise for each chunk and destroys the connection
 * if the body is not read to its end. The listeners stay attached until the request is answered, and an
 * append can wait long for its replication. They must therefore keep no reference to the body's bytes.
 */
function collect(body: Readable, bounds: BodyBounds, request: IncomingMessage): Promise<RawBody> {
  const { bytesMax, budget, overdraftBytes, stalledMs = CLIENT_LIMITS.stalledMs } = bounds;
  return new Promise((resolve) => {
    let chunks: Buffer[] = [];
    let size = 0;
    // The bytes that have been accepted and taken from the budget. `size` also counts a refused chunk.
    let taken = 0;
    // Set to null once settled, so that the closure does not keep the body alive.
    let settle: ((result: RawBody) => void) | null = resolve;
    const end = (result: RawBody) => {
      const done = settle;
      settle = null;
      chunks = [];
      clearTimeout(stallTimer);
      if (done !== null && 'problem' in result) budget?.give(taken);
      if (body !== request) {
        request.unpipe();
        body.destroy();
      }
      request.resume();
      done?.(result);
    };
    const fail = () => {
      if (settle !== null && !body.readableEnded) end({ problem: broken() });
    };
    let sizeAtLastCheck = 0;
    const stallTimer = setTimeout(() => {
      if (size - sizeAtLastCheck < minProgressBytes(size, stalledMs)) return end({ problem: stalled(stalledMs) });
      sizeAtLastCheck = size;
      stallTimer.refresh();
      return undefined;
    }, stalledMs);
    body.on('data', (chunk: Buffer) => {
      size += chunk.length;
      if (settle === null) return;
      if (size > bytesMax) return end({ problem: tooLarge(bytesMax) });
      if (budget?.take(chunk.length, overdraftBytes) === false) return end({ problem: NO_ROOM });
      const hasJustBecomeLarge = taken <= SLICE_BYTES && size > SLICE_BYTES;
      if (hasJustBecomeLarge) bounds.onLarge?.(request);
      taken = size;
      chunks.push(chunk);
    });
    body.on('end', () => {
      if (settle !== null) end({ bytes: joined(chunks) });
    });
    body.on('error', fail).on('close', fail);
    // A request is put on hold while the node changes its role, and its client may have left in that time.
    if (request.destroyed) return fail();
    if (body === request) return;
    request.once('error', fail).once('close', () => {
      if (!request.complete) body.destroy();
    });
  });
}

/**
 * Returns the minimum number of bytes that must arrive within `ms`, for a body of which `size` bytes have
 * arrived. A large body must keep up a minimum rate. Otherwise a client could hold much of the budget by
 * sending a byte now and then.
 */
function minProgressBytes(size: number, ms: number): number {
  return size < MIN_RATE_FROM_BYTES ? 1 : (MIN_RATE_BYTES_PER_S * ms) / 1_000;
}

const MIN_RATE_FROM_BYTES = 64 * 1024;
/**
 * The minimum rate for a body of at least `MIN_RATE_FROM_BYTES`. It is slower than any network link that
 * people still use.
 */
const MIN_RATE_BYTES_PER_S = 1024;

function joined(chunks: readonly Buffer[]): Buffer {
  const [only] = chunks;
  return chunks.length === 1 && only !== undefined ? only : Buffer.concat(chunks);
}

/** Returns the stream of decompressed bytes. For an unknown encoding, discards the body and returns null. */
function decompressed(request: IncomingMessage, encoding: string): Readable | null {
  switch (encoding.toLowerCase()) {
    case 'identity':
      return request;
    case 'gzip':
    case 'x-gzip':
      return request.pipe(createGunzip());
    case 'deflate':
      return request.pipe(createInflate());
    case 'br':
      return request.pipe(createBrotliDecompress());
    default:
      request.resume();
      return null;
  }
}

const NO_ROOM: Problem = {
  kind: PROBLEM_KINDS.overloaded,
  detail: 'too many request bytes are in flight',
  headers: { 'Retry-After': '1' },
};

/**
 * Returns the problem (408) for a stalled body. The response closes the connection, because the rest of the
 * body could otherwise be mistaken for the next request.
 */
export function stalled(ms: number): Problem {
  const detail = `the body made no progress for ${ms} ms; send it again`;
  return { kind: PROBLEM_KINDS.requestTimeout, detail, headers: { Connection: 'close' } };
}

export function tooLarge(bytesMax: number): Problem {
  const detail = `the body is larger than ${bytesMax} bytes, the limit of this node`;
  return { kind: PROBLEM_KINDS.tooLarge, detail, members: { bytesMax } };
}

export function broken(): Problem {
  return invalidRequest([{ path: '', message: 'the body is incomplete, or does not match its Content-Encoding' }]);
}

function unknownEncoding(encoding: string): Problem {
  const detail = `the Content-Encoding ${encoding} is not supported; gzip, deflate and br are`;
  return { kind: PROBLEM_KINDS.unsupportedMediaType, detail, headers: { 'Accept-Encoding': 'gzip, deflate, br' } };
}
