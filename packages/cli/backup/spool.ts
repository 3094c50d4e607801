/**
 * Passes a backup that comes from a pipe, or goes to one, through a temporary file, because verification
 * needs to seek.
 */
import { statSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { decodeHeader, LINE_BYTES_MAX } from '#storage/backup/format';
import { explained } from '../io/explained';
import type { Host } from '../io/host';
import type { Unfinished } from '../io/new-file';
import { WrongUse } from '../io/outcome';
import { sizeOf } from '../io/output';
import type { Write } from '../io/sink';
import { bytesFrom, isStandardInput, sourceName } from '../io/source';
import { withTemporaryFile } from '../io/temporary';

/**
 * Lets `fill` write a temporary file, and then copies that file to `write`. Nothing is sent if `fill`
 * rejects.
 */
export function spoolTo<Result>(
  write: Write,
  host: Host,
  fill: (spool: Unfinished) => Promise<Result>,
): Promise<Result> {
  return withTemporaryFile(async (path, file) => {
    const result = await explained(`${tmpdir()} (TMPDIR)`, fill({ path, file }));
    for await (const chunk of backupBytes(file.createReadStream({ start: 0 }), host)) await write(chunk);
    return result;
  });
}

/** Throws `WrongUse` if more than one of the paths names standard input. */
export function checkReadOnce(paths: readonly string[]): void {
  if (paths.filter(isStandardInput).length > 1)
    throw new WrongUse('standard input (-) can hold only one backup or list');
}

/**
 * Calls `use` with `path` if that is a file or a folder, and otherwise with a temporary copy of its content.
 * Errors name the original path instead of the copy.
 */
export async function withSeekable<Result>(
  path: string,
  host: Host,
  use: (path: string) => Promise<Result>,
): Promise<Result> {
  if (isSeekable(path)) return use(path);
  return withTemporaryFile(async (copy, file) => {
    await explained(`${tmpdir()} (TMPDIR)`, writeFile(file, backupBytes(bytesFrom(path, host), host)));
    return use(copy).catch((error: unknown) => {
      if (error instanceof Error) error.message = error.message.replaceAll(copy, sourceName(path));
      throw error;
    });
  });
}

/** Applies `withSeekable` to each path, and calls `use` once with all the results. */
export async function withAllSeekable<Result>(
  paths: readonly string[],
  host: Host,
  use: (paths: readonly string[]) => Promise<Result>,
): Promise<Result> {
  const seekable = [...paths];
  // Only a pipe nests a call, because a chain can have many thousands of files.
  const continueAt = async (from: number): Promise<Result> => {
    const at = paths.findIndex((path, each) => each >= from && !isSeekable(path));
    if (at < 0) return use(seekable);
    return withSeekable(paths[at] as string, host, (copy) => {
      seekable[at] = copy;
      return continueAt(at + 1);
    });
  };
  return continueAt(0);
}

function isSeekable(path: string): boolean {
  const found = isStandardInput(path) ? null : statSync(path);
  return found !== null && (found.isFile() || found.isDirectory());
}

/**
 * Passes the bytes on, and reports progress. It stops early if the input does not begin with a backup header,
 * so that a wrong or endless input cannot fill the disk. That is not an error here: the code that reads the
 * copy rejects the header.
 */
async function* backupBytes(source: AsyncIterable<Uint8Array>, host: Host): AsyncGenerator<Uint8Array> {
  let start = Buffer.alloc(0);
  let size = 0;
  for await (const chunk of source) {
    yield chunk;
    size += chunk.length;
    host.progress(`${sizeOf(size)} copied`);
    if (start.length >= LINE_BYTES_MAX) continue;
    start = Buffer.concat([start, chunk]);
    if (start.length >= LINE_BYTES_MAX && decodeHeader(start) === null) return;
  }
}
