/**
 * Locates the folder that holds the downloaded RabbitMQ: in the user's cache, or else in the temporary
 * folder. Its entry `current` links to the commands of a complete download.
 */
import { accessSync, constants, existsSync, lstatSync, mkdirSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Environment } from '#process/settings';

export const CURRENT = 'current';
/** RabbitMQ's scripts do not quote their own path, so they fail below a folder such as "Jo Doe". */
const PLAIN_PATH = /^\/[\w./@+-]+$/;

/** Returns the folders that may hold a downloaded `rabbitmq-server` and `epmd`. It creates no folder. */
export function cachedCommandFolders(env: Environment): string[] {
  return candidates(env)
    .filter((folder) => isUsable(folder, { create: false }))
    .map((folder) => join(folder, CURRENT));
}

/** Returns the first usable cache folder, which it creates if necessary. Throws if no folder is usable. */
export function createCache(env: Environment): string {
  const folder = candidates(env).find((candidate) => isUsable(candidate, { create: true }));
  if (folder !== undefined) return folder;
  throw new Error('no usable cache: set XDG_CACHE_HOME to a writable ASCII path without spaces');
}

function candidates({ XDG_CACHE_HOME, HOME, TMPDIR }: Environment): string[] {
  const name = `rabbitmq-${systemName()}-${process.arch}`;
  return [
    join(XDG_CACHE_HOME || join(HOME ?? '', '.cache'), 'replicated-log', name),
    join(TMPDIR || tmpdir(), `${name}-for-replicated-log-${process.getuid?.()}`),
  ].filter((folder) => PLAIN_PATH.test(folder));
}

/**
 * Returns the name of the operating system's release, such as `debian-12`. A download relies on the system's
 * libraries, so each release has its own cache.
 */
function systemName(): string {
  const release = existsSync('/etc/os-release') ? readFileSync('/etc/os-release', 'utf8') : '';
  const field = (name: string): readonly string[] => release.match(RegExp(`(?<=^${name}="?)[\\w.]+`, 'm')) ?? [];
  return [...field('ID'), ...field('VERSION_ID')].join('-') || process.platform;
}

/**
 * Returns whether the folder is accessible, belongs to this user, and is writable by nobody else. Programs
 * are run from the folder, so other users must not be able to replace them.
 */
function isUsable(folder: string, { create }: { readonly create: boolean }): boolean {
  try {
    if (create) mkdirSync(folder, { recursive: true, mode: 0o700 });
    accessSync(folder, create ? constants.W_OK : constants.X_OK);
    const { uid, mode } = lstatSync(folder);
    return uid === process.getuid?.() && (mode & 0o022) === 0;
  } catch {
    return false;
  }
}
