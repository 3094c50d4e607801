/** The client library of the build under test, compiled as users get it. */
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import type { RlogClient } from '#client/index';

export function libraryClient(dist: string, ...urls: string[]): RlogClient {
  const library = createRequire(__filename)(resolve(dist, 'packages/client/index.js')) as {
    readonly RlogClient: typeof RlogClient;
  };
  return new library.RlogClient({ urls });
}
