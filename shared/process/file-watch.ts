/**
 * Reloads token, grant and certificate files when they change, so that they can be replaced while a node
 * runs. If the new content is unusable, a warning is logged and the previous content stays in force,
 * unless a token file or GRANTS_FILE stays empty or missing (access-file.ts).
 *
 * The files are small, so the watch polls them and compares their contents. `fs.watch` would not do:
 * orchestrators replace a secret by pointing a symbolic link to another folder, which it does not report.
 */
import { readFileSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import type { Logger } from 'pino';
import { RevokedFile } from './access-file';
import { isPipe, observeFile } from './file-kind';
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
 * Calls `read` whenever one of the files changes, and at every poll for as long as it fails. It also calls
 * `read` at once, because the files may have changed since the settings were read. The watch does not keep
 * the process alive.
 *
 * @param read throws if the files are unusable; its error message is then logged
 */
export function readOnChange(paths: readonly string[], read: () => void, { logger, until }: FileWatch): void {
  for (const path of paths) observeFile(path);
  // A pipe has been read with the settings. Another read would find it empty, or wait for a writer for ever.
  const files = paths.filter((path) => !isPipe(path));
  if (until.aborted || files.length === 0) return;
  let seen = files.map((file) => contentOf(() => readFileSync(file, 'latin1')));
  /** The event and the reason of the last failure, or null if the last read succeeded. */
  let failure: string | null = null;
  /** @param isRetry keeps a failure out of the log if it is the same as the last one */
  const tryRead = (isRetry = false) => {
    try {
      read();
      failure = null;
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      const event = error instanceof RevokedFile ? 'settings.file-revoked' : 'settings.file-unusable';
      if (!isRetry || failure !== `${event} ${reason}`) logEvent(logger, 'warn', event, { files, reason });
      failure = `${event} ${reason}`;
    }
    return failure === null;
  };
  const reload = (isRetry = false): void => {
    if (tryRead(isRetry)) logEvent(logger, 'info', 'settings.file-read', { files });
  };
  const reloadNow = (): void => {
    for (const file of files) observeFile(file);
    reload();
  };
  const poll = async () => {
    const contents = await Promise.all(files.map(look));
    if (until.aborted) return;
    const isSame = contents.every((content, at) => content === seen[at]);
    seen = contents;
    if (!isSame || failure !== null) reload(isSame);
    timer.refresh();
  };
  const timer = setTimeout(() => void poll(), POLL_INTERVAL_MS).unref();
  reloads.add(reloadNow);
  until.addEventListener('abort', () => {
    clearTimeout(timer);
    reloads.delete(reloadNow);
  });
  tryRead();
}

/** Observes a file's link count, and resolves with its content, or with null if it cannot be read. */
async function look(file: string): Promise<string | null> {
  observeFile(file, await stat(file).catch(() => null));
  return readFile(file, 'latin1').catch(() => null);
}

/** Returns the result of `read`, or null if the file cannot be read. */
function contentOf(read: () => string): string | null {
  try {
    return read();
  } catch {
    return null;
  }
}
