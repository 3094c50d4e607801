/**
 * Downloads a RabbitMQ into the user's cache. It needs no root and leaves the system unchanged.
 *
 * One process downloads while others wait for the cache's lock. Each attempt unpacks into a new folder. The
 * symbolic link `current` is created only after a trial run of the unpacked Erlang has succeeded. An
 * interrupted attempt is therefore never used, and the next attempt deletes it.
 */
import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { type StoreLock, takeStoreLock } from '#storage/disk/io/lock/lock';
import { StorageError } from '#storage/log-store';
import { runCommand } from './command';
import { CURRENT, createCache } from './download/cache';
import { findSources, type Source, type Unpacked } from './download/sources';
import { messageOf } from './launch-error';
import { type OwnBroker, RM_OPTIONS, type StartOptions } from './own-broker';
import { cleanEnvironment, findServer, tryPrivateNode } from './private-node';

type InstallOptions = Pick<StartOptions, 'env' | 'log' | 'signal'>;

/**
 * The timeout of one command, and of the wait for the cache's lock. It allows for 100 MB over a slow
 * connection.
 */
const STEP_MS = 15 * 60_000;
const PROGRESS_MS = 15_000;
const LOCK_POLL_MS = 250;
const DOWNLOAD_PREFIX = 'server-';

/**
 * Downloads a server if necessary, and starts a private node (private-node.ts). Returns the reason instead if
 * no server is available. Throws the same errors as `tryPrivateNode`.
 */
export async function tryInstall(options: StartOptions): Promise<OwnBroker | string> {
  return (await installServer(options)) ?? tryPrivateNode(options);
}

/**
 * Downloads a server unless `findServer` finds one. The server is not started.
 *
 * @returns the reason why no server is available, or undefined if one is
 * @throws the abort signal's reason
 */
export async function installServer(options: InstallOptions, find = findServer): Promise<string | undefined> {
  const { env, log, signal } = options;
  const hasServer = (): boolean => 'script' in find(env);
  if (hasServer()) return undefined;
  if (process.platform === 'win32') return 'not supported on Windows outside WSL 2';
  const sources = findSources(env);
  if (sources.length === 0) return 'needs apt-get, micromamba, mamba or conda';
  const progress = setInterval(() => log('  still working …'), PROGRESS_MS);
  let lock: StoreLock | undefined;
  try {
    const cache = createCache(env);
    lock = await awaitLock(cache, options);
    // Another process may have completed the download while this process waited for the lock.
    return hasServer() ? undefined : await downloadFromAny(sources, cache, options);
  } catch (error) {
    signal?.throwIfAborted();
    return messageOf(error);
  } finally {
    clearInterval(progress);
    await lock?.release();
  }
}

async function awaitLock(cache: string, { log, signal }: InstallOptions): Promise<StoreLock> {
  for (let waitedMs = 0; ; waitedMs += LOCK_POLL_MS) {
    try {
      return await takeStoreLock(cache);
    } catch (error) {
      if (!(error instanceof StorageError) || error.code !== 'locked' || waitedMs >= STEP_MS) throw error;
      if (waitedMs === 0) log(`waiting for another download of RabbitMQ: ${error.message}`);
    }
    await delay(LOCK_POLL_MS, undefined, { signal });
  }
}

/**
 * Deletes the remains of earlier downloads, and tries each source in turn. Returns undefined after the first
 * success, or else all failures.
 */
async function downloadFromAny(sources: Source[], cache: string, options: InstallOptions): Promise<string | undefined> {
  const { log, signal } = options;
  const env = { ...cleanEnvironment(options.env), HOME: options.env.HOME ?? cache };
  // The cache also holds its lock, and the links through which running brokers reach their data
  // (private-node.ts).
  const remains = readdirSync(cache).filter((name) => name === CURRENT || name.startsWith(DOWNLOAD_PREFIX));
  for (const name of remains) rmSync(join(cache, name), RM_OPTIONS);
  const failures: string[] = [];
  for (const { name, unpack } of sources) {
    log(`downloading RabbitMQ with ${name} into ${cache} (once; delete that folder to remove it)`);
    const folder = mkdtempSync(join(cache, DOWNLOAD_PREFIX));
    const run = (...command: string[]): Promise<string> =>
      runCommand(command, { env, signal, cwd: folder, timeoutMs: STEP_MS });
    try {
      const commands = join(folder, 'commands');
      writeCommands(commands, await unpack({ folder, run, log: (line) => log(`  ${line}`) }));
      // This trial run fails if a shared library is missing, or if the file system forbids running programs.
      await run(join(commands, 'erl'), '-noshell', '-eval', 'crypto:strong_rand_bytes(1), halt().');
      symlinkSync(commands, join(cache, CURRENT));
      return undefined;
    } catch (error) {
      rmSync(folder, RM_OPTIONS);
      signal?.throwIfAborted();
      failures.push(`${name} failed: ${messageOf(error)}`);
    }
  }
  return failures.join('\n  ');
}

/** Writes wrappers that run the unpacked commands from any environment. */
function writeCommands(folder: string, { scripts, erlang, env }: Unpacked): void {
  const variables = Object.entries({ ...env, PATH: `${erlang}:$PATH` }).map(([name, value]) => `${name}="${value}"`);
  mkdirSync(folder);
  for (const target of [`${scripts}/rabbitmq-server`, `${scripts}/rabbitmqctl`, `${erlang}/erl`, `${erlang}/epmd`]) {
    const text = `#!/bin/sh\nexport ${variables.join(' ')}\nexec ${target} "$@"\n`;
    writeFileSync(join(folder, basename(target)), text, { mode: 0o755 });
  }
}
