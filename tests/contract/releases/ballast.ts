/**
 * Keeps the ballast of a recorded store out of the repository. It is 2 MiB of random bytes that no release
 * reads, so `<store>.ballast.json` records only the name and size of each file.
 */
import { randomBytes } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const BALLAST = 'ballast';

const sizesFileOf = (recorded: string): string => `${recorded}.ballast.json`;

/** Copies the store in `dataDir` to the folder `recorded`, with sizes in place of its ballast. */
export function saveStore({ dataDir, recorded }: { dataDir: string; recorded: string }): void {
  const ballast = join(dataDir, BALLAST);
  cpSync(dataDir, recorded, { recursive: true, filter: (path) => path !== ballast });
  const sizes = readdirSync(ballast).map((name) => [name, statSync(join(ballast, name)).size]);
  writeFileSync(sizesFileOf(recorded), `${JSON.stringify(Object.fromEntries(sizes))}\n`);
}

/** Writes the store `recorded` to `dataDir` as its release left it. Releases before 0.4.0 had no ballast. */
export function loadStore({ dataDir, recorded }: { dataDir: string; recorded: string }): void {
  cpSync(recorded, dataDir, { recursive: true });
  if (!existsSync(sizesFileOf(recorded))) return;
  const sizes: Record<string, number> = JSON.parse(readFileSync(sizesFileOf(recorded), 'utf8'));
  mkdirSync(join(dataDir, BALLAST));
  for (const [name, bytes] of Object.entries(sizes)) writeFileSync(join(dataDir, BALLAST, name), randomBytes(bytes));
}
