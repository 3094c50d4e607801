/**
 * `npm start`, `npm run rlog`, `npm run demo`, `npm run lab`, `npm run echo:server` and
 * `npm run echo:client`: builds, then becomes the compiled program. The program is loaded into this very
 * process, so signals, terminal, pid and exit code are its own and nothing has to be passed on.
 *
 *   start.ts [echo-server | echo-client | rlog] [arguments of the program]
 */
import { join } from 'node:path';
import { endWithNpm } from '#launcher/end-with-npm';
import { build, ROOT } from './build';

const PROGRAMS = new Map([
  ['echo-server', 'services/echo/server.js'],
  ['echo-client', 'services/echo/client.js'],
  ['rlog', 'packages/cli/main.js'],
]);

async function start(): Promise<void> {
  const named = PROGRAMS.get(process.argv[2] ?? '');
  const program = join(ROOT, 'dist', named ?? 'packages/launcher/main.js');
  const end = (_signal: NodeJS.Signals, number: number) => process.exit(128 + number);
  process.once('SIGINT', end).once('SIGTERM', end);
  endWithNpm();
  const isBuilt = await build();
  process.removeListener('SIGINT', end).removeListener('SIGTERM', end);
  if (isBuilt) {
    process.argv.splice(1, named === undefined ? 1 : 2, program);
    require(program);
  } else {
    process.stderr.write('Not started: the build failed.\n');
    process.exitCode = 1;
  }
}

void start();
