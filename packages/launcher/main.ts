/**
 * The entry point of `npm start` and `rlog up`. It reads the options, starts the cluster, and stops it on a
 * signal.
 */

import { usageOf } from '#process/cli/program';
import { type RunningService, runProcess } from '#process/lifecycle';
import { bypassProxyOnLoopback } from '#process/loopback-proxy';
import { raise } from '#process/raise';
import { endWithNpm } from './end-with-npm';
import { Launcher } from './launcher';
import { LauncherHost } from './launcher-host';
import { PROGRAM, readLauncherSettings } from './options';
import { withSavedSecondaries } from './saved-secondaries';

const host = new LauncherHost();
const say = (text: string) => void process.stdout.write(`${text}\n`);
// A write fails when the reader of the output has exited, as in `npm start | head`. That counts as a closed
// terminal.
const onOutputError = (): void => {
  if (!host.interrupted.aborted) raise('SIGHUP');
};
for (const stream of [process.stdout, process.stderr]) stream.on('error', onOutputError);
bypassProxyOnLoopback(process.env);
endWithNpm();
void runProcess(start, host);

async function start(): Promise<RunningService | null> {
  // By default, the nodes of a local cluster log each step of replication.
  const environment = { ...process.env, LOG_REPLICATION: process.env.LOG_REPLICATION || 'true' };
  const args = await withSavedSecondaries(process.argv.slice(2));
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
  // SIGUSR2 starts the stopped nodes as `rlog start` does, but the sender needs only the launcher's pid.
  process.on('SIGUSR2', () => launcher.startStopped());
  return launcher;
}
