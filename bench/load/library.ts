/** The client library of the build under test, compiled as users get it. */
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import type { RlogClient } from '#client/index';
import type { getRlogEventStore, RlogEventStore } from '#emmett/event-store';

export function libraryClient(dist: string, ...urls: string[]): RlogClient {
  const library = createRequire(__filename)(resolve(dist, 'packages/client/index.js')) as {
    readonly RlogClient: typeof RlogClient;
  };
  return new library.RlogClient({ urls });
}

export function libraryEventStore(dist: string, client: RlogClient): RlogEventStore {
  const library = createRequire(__filename)(resolve(dist, 'packages/emmett/event-store.js')) as {
    readonly getRlogEventStore: typeof getRlogEventStore;
  };
  return library.getRlogEventStore(client);
}
