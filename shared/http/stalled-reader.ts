/** Detects a client that has stopped reading its response, and reports the readers that are disconnected. */
import type { ServerResponse } from 'node:http';
import type { Context } from 'koa';

/** The app's event for a reader that is about to be disconnected. It has the context. */
export const READER_CUT_OFF = 'reader-cut-off';

/**
 * A reader that cannot resume gets this multiple of `stalledMs`. The kernel reports progress only after a
 * third of a socket's buffer was sent, which can be more than 1 MB.
 */
const UNRESUMABLE_FACTOR = 6;

/** The TCP handle below a TLS socket. Node.js does not document it. */
interface TlsInternals {
  readonly _handle?: { readonly _parent?: { readonly bytesWritten: number; readonly writeQueueSize: number } };
}

/** Makes `cutOffStalled` wait longer for this response, whose client would have to begin again. */
export function markUnresumable(ctx: Context): void {
  ctx.state.isUnresumable = true;
}

/**
 * Calls `cutOff` if the client reads nothing for `stalledMs` while response bytes are buffered for it. A part
 * of a large write counts as progress.
 */
export function cutOffStalled(ctx: Context, stalledMs: number, cutOff = (): void => void ctx.res.destroy()): void {
  const response = ctx.res;
  const ms = ctx.state.isUnresumable === true ? UNRESUMABLE_FACTOR * stalledMs : stalledMs;
  let sentBefore = sentBytes(response);
  response.setTimeout(ms, () => {
    const sent = sentBytes(response);
    // If nothing is buffered, the silence is not the client's fault: this node is still reading the log.
    if (response.writableLength === 0 || sent !== sentBefore) {
      sentBefore = sent;
      return void response.setTimeout(ms);
    }
    response.setTimeout(0);
    ctx.app.emit(READER_CUT_OFF, ctx);
    cutOff();
  });
  // Node sets the timeout on the socket, but it must end with this response. The next request on the same
  // connection may wait for a long time.
  response.prependOnceListener('finish', () => response.socket?.setTimeout(0));
}

/**
 * Returns a number that grows while the client makes progress. Progress between two timeouts earns it another
 * one, because the kernel takes slices in bursts that can be far apart.
 *
 * The timeout of a plain socket notices the progress within a write by itself, but that of a TLS socket sees
 * only whole writes. With TLS, the number is therefore that of the encrypted bytes that the kernel has taken.
 */
function sentBytes({ socket }: ServerResponse): number | undefined {
  const tcp = (socket as TlsInternals | null)?._handle?._parent;
  return tcp ? tcp.bytesWritten - tcp.writeQueueSize : socket?.bytesWritten;
}
