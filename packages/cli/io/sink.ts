/**
 * Writes the output of `rlog export` or `rlog backup` directly to a *sink*: standard output, a pipe or a
 * device.
 *
 * A regular file is written under a temporary name and then moved into place (new-file.ts). A sink
 * must not be replaced in that way.
 */
import { open, stat } from 'node:fs/promises';
import { RlogError } from '#client/errors';
import { fileReason } from '#process/file-error';
import type { Host } from './host';
import type { NewFile } from './new-file';

/** Writes all of `data`, or rejects. */
export type Write = (data: string | Uint8Array) => Promise<void>;

/**
 * Matches the path of a descriptor that the shell has opened. It counts as a sink even if it refers to a
 * regular file.
 */
const DESCRIPTOR = /^\/(?:dev|proc\/self)\/fd\/\d+$/;

export function isStandardOutput(path: string): boolean {
  return ['-', '/dev/stdout', '/dev/fd/1', '/proc/self/fd/1'].includes(path);
}

export async function isSink(path: string): Promise<boolean> {
  if (isStandardOutput(path) || DESCRIPTOR.test(path)) return true;
  const found = await stat(path).catch(() => null);
  return found !== null && !found.isFile() && !found.isDirectory();
}

/**
 * Calls `work` with a function that writes to the sink. The sink is opened before `work` begins, so that the
 * reader of a named pipe gets an end of file even if `work` fails.
 */
export async function writeThrough<Result>(
  { path, overwrite }: NewFile,
  host: Host,
  work: (write: Write) => Promise<Result>,
): Promise<Result> {
  if (isStandardOutput(path))
    return work(async (data) => {
      await host.write(data);
      if (host.signal.aborted) throw new RlogError('standard output was closed: the output is incomplete', false);
    });
  const isDisk = (await stat(path)).isBlockDevice();
  if (isDisk && !overwrite) throw new RlogError(`${path} is a block device: to write to it, add --overwrite`, false);
  const file = await open(path, isDisk ? 'w' : 'a');
  const fail = (cause: unknown): never => {
    throw new RlogError(`cannot write to ${path}: ${fileReason(cause)}; the output is incomplete`, false, { cause });
  };
  try {
    const result = await work((data) => file.writeFile(data).catch(fail));
    if (isDisk) await file.sync();
    return result;
  } finally {
    await file.close();
  }
}
