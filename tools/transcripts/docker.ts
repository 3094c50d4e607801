/** The Compose transcripts of docs/tutorial.md, from a fresh clone of this checkout. */
import { join } from 'node:path';
import { ROOT } from '../build';
import { replay } from './replay';
import { type Place, run } from './terminal';
import { tutorialPage } from './tutorial';

/** Colours and progress are for terminals. */
export const COMPOSE = 'docker compose --progress quiet';
/** Of the cluster, with images of the present sources. */
export const UP = `${COMPOSE} up --detach --wait --build`;

/**
 * Hands over a clone in `home` whose compose services can be brought up; when `use` has settled,
 * they and their volumes are gone.
 */
export async function inClone<Made>(home: string, use: (place: Place) => Promise<Made>): Promise<Made> {
  const shown = (text: string) => text.replaceAll(home, '~').trimEnd();
  const place: Place = { cwd: join(home, 'replicated-log'), shown };
  await run({ cwd: home, shown }, `git clone -q ${ROOT} replicated-log`);
  try {
    return await use(place);
  } finally {
    await run(place, `${COMPOSE} down --volumes --timeout 5`);
  }
}

/** @param home an empty folder. Resolves with the transcripts by the names of their marks. */
export async function docker(home: string): Promise<Record<string, string>> {
  const marks = ['functions', ...['start', 'logs', 'memory'].map((step) => `compose-${step}`)];
  const { functions: _, ...made } = await inClone(home, (place) => replay(place, tutorialPage(), marks));
  return made;
}
