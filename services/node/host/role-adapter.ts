/**
 * Passes each request to the HTTP app of the node's present role. Between two roles the adapter is paused,
 * and requests wait for the next app. The host (host.ts) bounds that wait.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { ServedApp } from '#http/server';

type Handler = ReturnType<ServedApp['callback']>;

/** The HTTP adapter of one process; `HttpServer.listen` takes it as an app. */
export class RoleAdapter {
  private handler: Handler | null = null;
  private waiting: (() => void)[] = [];

  callback(): Handler {
    const handle = (request: IncomingMessage, response: ServerResponse): unknown => {
      if (this.handler !== null) return this.handler(request, response);
      return new Promise<void>((resolve) => this.waiting.push(resolve)).then(() => handle(request, response));
    };
    return handle;
  }

  get isPaused(): boolean {
    return this.handler === null;
  }

  /** Makes requests wait until the next call of `serve`. */
  pause(): void {
    this.handler = null;
  }

  /** Passes requests to this app from now on, including those that are waiting. */
  serve(app: ServedApp): void {
    this.handler = app.callback();
    for (const resolve of this.waiting.splice(0)) resolve();
  }
}
