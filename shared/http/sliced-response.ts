/**
 * Provides responses whose body writes itself, slice by slice. A handler sets the status and the headers, and
 * stores the body with `respondInSlices`. The app calls `writeSlices` after the handler has finished.
 *
 * Koa would pipe a stream instead, whose buffers hide how much the client has taken.
 */
import type { Context } from 'koa';

export interface SlicedBody {
  /** Writes the whole body to the response, without ending it. A rejection breaks the response. */
  send(): Promise<void>;
}

export function respondInSlices(ctx: Context, body: SlicedBody): void {
  ctx.status = 200;
  ctx.state.slicedBody = body;
}

/** Begins to write the body that `respondInSlices` has stored, if there is one. It bypasses Koa. */
export function writeSlices(ctx: Context): void {
  const body = ctx.state.slicedBody as SlicedBody | undefined;
  if (body === undefined) return;
  const response = ctx.res;
  ctx.respond = false;
  (ctx.method === 'HEAD' ? Promise.resolve() : body.send()).then(
    () => response.end(),
    (error: Error) => {
      if (!response.destroyed) ctx.app.emit('error', error, ctx);
      response.destroy();
    },
  );
}
