/** A fresh clone of this checkout's last commit, with its packages installed, as a newcomer has it. */
import { join } from 'node:path';
import { ROOT } from '../build';
import { type Place, run } from './terminal';

/** @param home an empty folder, in which it is made */
export async function cloned(home: string): Promise<Place> {
  const shown = shownFrom(home);
  const place: Place = { cwd: join(home, 'replicated-log'), shown };
  await run({ cwd: home, shown }, `git clone -q ${ROOT} replicated-log`);
  await run(place, 'npm ci');
  return place;
}

/** Addresses beyond this machine are left out. */
function shownFrom(home: string): Place['shown'] {
  return (text) =>
    text
      .replaceAll(home, '~')
      .replaceAll(/https?:\/\/(?!localhost|127\.0\.0\.1)\S+/g, '…')
      .split('\n')
      .filter((line) => !/^npm (warn|notice)/.test(line))
      .join('\n')
      .trimEnd();
}
