/**
 * Tracks the two kinds of credential file whose changes a node cannot see.
 *
 * A pipe, as in `<(vault read …)`, can be read only once. A file that is mounted alone into a container stays
 * the same inode when an editor replaces it on the host, and only its link count shows that: it falls to 0.
 */
import { type Stats, statSync } from 'node:fs';

interface Known {
  readonly isPipe: boolean;
  /** Whether the link count has ever been above 0. That of a here-document is 0 from the start. */
  readonly hadLinks: boolean;
  readonly isReplaced: boolean;
}

/** The files that the settings name, by path. */
const known = new Map<string, Known>();

/** Records the kind of a file that a setting names. Call it when the setting is read. */
export function rememberFile(path: string): void {
  known.delete(path);
  observeFile(path);
}

/**
 * Updates what is known of a file.
 *
 * @param stats the file's status, or null if it has none. Without the argument, it is read synchronously.
 */
export function observeFile(path: string, stats: Stats | null = statsOf(path)): void {
  if (stats === null) return;
  const { isPipe = !stats.isFile(), hadLinks = false } = known.get(path) ?? {};
  known.set(path, { isPipe, hadLinks: hadLinks || stats.nlink > 0, isReplaced: hadLinks && stats.nlink === 0 });
}

/** Returns whether the path was anything but a regular file when it was first seen. */
export function isPipe(path: string): boolean {
  return known.get(path)?.isPipe === true;
}

/** Returns whether the path leads to a file that has been replaced or deleted outside this process's view. */
export function isReplaced(path: string): boolean {
  return known.get(path)?.isReplaced === true;
}

function statsOf(path: string): Stats | null {
  try {
    return statSync(path);
  } catch {
    // Reading the file fails for the same reason, and reports it.
    return null;
  }
}
