/**
 * Reloads token, grant and certificate files when they change, so that they can be replaced while a node
 * runs. If the new content is unusable, a warning is logged and the previous content stays in force.
 *
 * The files are small, so the watch polls them and compares their contents. `fs.watch` would not do:
 * orchestrators replace a secret by pointing a symbolic link to another folder, which it does not report.
 */
import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import type { Logger } from 'pino';
import { logEvent } from './logger';

const POLL_INTERVAL_MS = 1_000;

/** The reload function of each active watch. */
const reloads = new Set<() => void>();

/** Reloads all watched files now, whether or not they have changed. A node does this on SIGHUP. */
export function reloadFiles(): void {
  for (const reload of reloads) reload();
}

interface FileWatch {
  readonly logger: Logger;
  /** The watch ends when this signal aborts. */
  readonly until: AbortSignal;
}

/**
 * Calls `read` whenever one of the files changes. It also calls `read` at once, because the files may have
 * changed since the settings were read. The watch does not keep the process alive.
 *
 * @param read throws if the files are unusable; its error message is then logged
 */
export function readOnChange(files: readonly string[], read: () => void, { logger, until }: FileWatch): void {
  if (until.aborted) return;
  let seen = files.map((file) => contentOf(() => readFileSync(file, 'latin1')));
  const tryRead = () => {
    try {
      read();
      return true;
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      logEvent(logger, 'warn', 'settings.file-unusable', { files, reason });
      return false;
    }
  };
  const reload = (): void => {
    if (tryRead()) logEvent(logger, 'info', 'settings.file-read', { files });
  };
  const poll = async () => {
    const contents = await Promise.all(files.map((file) => readFile(file, 'latin1').catch(() => null)));
    if (until.aborted) return;
    const isSame = contents.every((content, at) => content === seen[at]);
    seen = contents;
    if (!isSame) reload();
    timer.refresh();
  };
  const timer = setTimeout(() => void poll(), POLL_INTERVAL_MS).unref();
  reloads.add(reload);
  until.addEventListener('abort', () => {
    clearTimeout(timer);
    reloads.delete(reload);
  });
  tryRead();
}

/** Returns the result of `read`, or null if the file cannot be read. */
function contentOf(read: () => string): string | null {
  try {
    return read();
  } catch {
    return null;
  }
}
