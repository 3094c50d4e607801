/**
 * `rlog lab`: serves the console's lab, a cluster that runs in the browser, or writes it as one file.
 * It needs no broker and no node.
 */
import { once } from 'node:events';
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import Router from '@koa/router';
import Koa from 'koa';
import { ConsoleFiles } from '#http/pages/console-files';
import { defineProgram, flag, option, type ValuesOf } from '#process/cli/program';
import { runProgram } from '#process/cli/run-program';
import { FileError } from '#process/file-error';
import { textField, wholeNumberField } from '#process/setting-fields';
import { ROOT } from './broker/private-node';
import { copyLabFile } from './lab-file';

/**
 * The default port. It lies above the default ports of `npm start`, so that both programs can run at once.
 */
const PORT = 8100;
const HOST = '127.0.0.1';
const BUILT = join(ROOT, 'dist', 'console');

const PROGRAM = defineProgram({
  does: 'Serves the lab: a simulated cluster that runs the production state machines in your browser.',
  synopsis: ['rlog lab [options]', 'npm run lab -- [options]'],
  options: {
    '--out': option('FILE', 'write the lab as one HTML file that works offline, and exit', textField(null)),
    '--port': option(
      'N',
      `port to listen on; 0 picks a free one (${PORT})`,
      wholeNumberField({ min: 0, max: 65_535, fallback: null }),
    ),
    '--seed': option(
      'N',
      'replay the simulation run with this seed',
      wholeNumberField({ min: 0, max: Number.MAX_SAFE_INTEGER, fallback: null }),
    ),
    '--schedule': option('NAME', 'with --seed: as for npm run sim', textField(null)),
    '--wild': flag('with --seed: as for npm run sim'),
    '--tame': flag('with --seed: as for npm run sim'),
    '--promotable': flag('with --seed: as for npm run sim'),
  },
  relations: [
    {
      variable: '--port',
      needs: ['--out'],
      fault: (values) => (values['--port'] !== null && values['--out'] !== null ? 'cannot be used with --out' : null),
    },
  ],
  notes: 'It needs no RabbitMQ. Ctrl-C stops it. --out replaces an earlier lab file, and no other file.',
});

type Values = ValuesOf<typeof PROGRAM>;

/**
 * Returns the part of the lab's URL that follows the origin. With `--seed`, it selects the simulation run to
 * replay.
 */
export function labPath(values: Omit<Values, '--port' | '--out'>): string {
  const {
    '--seed': seed,
    '--schedule': schedule,
    '--wild': isWild,
    '--tame': isTame,
    '--promotable': isPromotable,
  } = values;
  if (seed === null) return '/#lab';
  const query = new URLSearchParams({
    run: `${seed}`,
    ...(schedule !== null && { schedule }),
    ...((isWild || isTame) && { wild: `${isWild}` }),
    ...(isPromotable && { promotable: 'true' }),
  });
  return `/#lab?${query}`;
}

/**
 * Serves the built console from `folder` on loopback, without any of a node's routes. Rejects if the port is
 * taken.
 *
 * @param port the port to listen on, or 0 for any free port
 */
export async function serveConsole(folder: string, port: number): Promise<{ server: Server; url: string }> {
  const files = new ConsoleFiles(folder);
  const router = new Router();
  files.addAssets(router);
  router.get('/', async (ctx) => {
    // Tells the page not to link to a live cluster. A page can read this header of its own document.
    ctx.set('Server-Timing', 'lab-only');
    await files.sendPage(ctx);
  });
  const app = new Koa();
  app.use(router.routes());
  const server = app.listen(port, HOST);
  await once(server, 'listening');
  return { server, url: `http://${HOST}:${(server.address() as AddressInfo).port}` };
}

async function serve(values: Values): Promise<number> {
  const port = values['--port'] ?? PORT;
  try {
    const { server, url } = await serveConsole(BUILT, port);
    process.stdout.write(`The lab is at ${url}${labPath(values)}\n`);
    await once(server, 'close');
    return 0;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error;
    process.stderr.write(`Port ${port} is taken: choose one with --port.\n`);
    return 1;
  }
}

async function write(path: string, values: Values): Promise<number> {
  try {
    await copyLabFile({ from: join(BUILT, 'lab.html'), to: path });
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
    process.stderr.write(`${error.message}. Nothing was written.\n`);
    return 1;
  }
  process.stdout.write(`The lab is at ${pathToFileURL(path).href}${labPath(values).slice(1)}\n`);
  return 0;
}

function main(values: Values): Promise<number> {
  return values['--out'] === null ? serve(values) : write(values['--out'], values);
}

if (process.argv[1] === __filename) void runProgram(PROGRAM, ({ values }) => main(values));
