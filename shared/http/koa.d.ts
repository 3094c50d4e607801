/** Narrows Koa's types to the way in which this project runs Koa. */
import type { IncomingMessage, ServerResponse } from 'node:http';

declare module 'koa' {
  interface DefaultContext {
    /** Koa also allows for HTTP/2, which no server of this project speaks. */
    req: IncomingMessage;
    res: ServerResponse;
    /** The parameters in a route's path. @koa/router sets them before it calls the route. */
    params: Record<string, string>;
  }

  interface Request {
    /** koa-bodyparser sets this to the parsed body, and `rawBody` to its text. */
    body?: unknown;
    rawBody?: string;
  }
}
