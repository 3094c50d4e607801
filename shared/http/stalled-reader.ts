/** Disconnects a client that has stopped reading its response. */
import type { Context } from 'koa';

/**
 * Closes the connection if the client reads nothing for `stalledMs` while response bytes are buffered for it.
 */
export function cutOffStalled(ctx: Context, stalledMs: number): void {
  const response = ctx.res;
  response.setTimeout(stalledMs, () => {
    // If nothing is buffered, the silence is not the client's fault: this node is still reading the log.
    if (response.writableLength > 0) {
      reportStalledReader(ctx);
      response.destroy();
    } else response.setTimeout(stalledMs);
  });
  // Node sets the timeout on the socket, but it must end with this response. The next request on the same
  // connection may wait for a long time.
  response.prependOnceListener('finish', () => response.socket?.setTimeout(0));
}

export const READER_STALLED = 'reader-stalled';

/**
 * Logs that the client of this request is about to be disconnected because it has stopped reading its
 * response.
 */
export function reportStalledReader(ctx: Context): void {
  ctx.app.emit(READER_STALLED, ctx);
}
