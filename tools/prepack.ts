/**
 * What npm runs before it packs or publishes: the build, and the type declarations of what the
 * package exports. Nobody else needs them, so `npm run build` does not take the time.
 *
 * For a git dependency npm runs only `prepare`, which every `npm ci` runs too. So that script calls this
 * one only under _PACOTE_NO_PREPARE_, which npm sets while it installs in its clone of a git dependency.
 * The check is inline because `npm ci --omit=dev` must work with package.json and the lock file alone.
 */
import { join } from 'node:path';
import { build, ROOT } from './build';
import { declare, declareClient } from './declarations';

const inDist = (path: string): string => join(ROOT, 'dist', path);

async function prepack(): Promise<void> {
  if (!(await build())) throw new Error('the build failed');
  declareClient(inDist('packages/client'));
  declare({ source: join(ROOT, 'packages/testing/start-log.ts'), target: inDist('packages/testing/start-log.d.ts') });
  for (const name of ['event-store.d.ts', 'event-store.d.mts'])
    declare({ source: join(ROOT, 'packages/emmett/event-store.ts'), target: inDist(`packages/emmett/${name}`) });
}

void prepack();
