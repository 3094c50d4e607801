/** The process behind `npm start` and `rlog up`: reads what is wanted, launches it, and stops it when told to. */

import { usageOf } from '#process/cli/program';
import { type RunningService, runProcess } from '#process/lifecycle';
import { bypassProxyOnLoopback } from '#process/loopback-proxy';
import { raise } from '#process/raise';
import { endWithNpm } from './end-with-npm';
import { Launcher } from './launcher';
import { LauncherHost } from './launcher-host';
import { withNpmOptions } from './npm-options';
import { PROGRAM, readLauncherSettings } from './options';
import { withSavedSecondaries } from './saved-secondaries';

const host = new LauncherHost();
const say = (text: string) => void process.stdout.write(`${text}\n`);
// Whoever read this has gone, as in `npm start | head`: that is a closed terminal.
const noteGone = () => host.interrupted.aborted || raise('SIGHUP');
for (const stream of [process.stdout, process.stderr]) stream.on('error', noteGone);
bypassProxyOnLoopback(process.env);
endWithNpm();
void runProcess(start, host);

async function start(): Promise<RunningService | null> {
  const environment = { ...process.env, LOG_REPLICATION: process.env.LOG_REPLICATION || 'true' };
  const args = await withSavedSecondaries(withNpmOptions(process.argv.slice(2), environment));
  const settings = readLauncherSettings(args, environment);
  if (settings === null) {
    say(usageOf(PROGRAM));
    return null;
  }
  const launcher = new Launcher(settings, host, say);
  try {
    await launcher.start();
  } catch (error) {
    await launcher.stop();
    if (host.interrupted.aborted) return null;
    throw error;
  }
  // `rlog start` does the same; this one needs no more than a pid.
  process.on('SIGUSR2', () => launcher.startStopped());
  return launcher;
}
