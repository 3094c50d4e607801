/** The seed at which each planted bug shows, by the bug's name. `npm run sim:seeds` writes them. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

export const SEEDS_FILE = join(__dirname, 'seeds.json');
export const SAVED_SEEDS: Readonly<Record<string, number>> = JSON.parse(readFileSync(SEEDS_FILE, 'utf8'));
