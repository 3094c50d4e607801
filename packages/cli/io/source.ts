/** Reads the input that a FILE operand names: a file, a pipe, a device or standard input. */
import { createReadStream, fstatSync, open } from 'node:fs';
import { Socket } from 'node:net';
import { addAbortSignal } from 'node:stream';
import { promisify } from 'node:util';
import { fileFailure } from './explained';
import type { Host } from './host';

export function isStandardInput(path: string): boolean {
  return ['-', '/dev/stdin', '/dev/fd/0'].includes(path);
}

export function sourceName(path: string): string {
  return isStandardInput(path) ? 'standard input' : path;
}

/**
 * Yields the bytes of the input.
 * @param signal closes the file, even during a read of an idle pipe. It has no effect on standard input.
 * @throws RlogError
 */
export async function* bytesFrom(path: string, host: Host, signal?: AbortSignal): AsyncGenerator<Uint8Array> {
  try {
    if (isStandardInput(path)) return yield* host.input();
    const fd = await promisify(open)(path, 'r');
    // A pipe is read as a socket. A blocking read in the thread pool cannot be cancelled, and would keep the
    // process alive.
    const stream = fstatSync(fd).isFIFO() ? new Socket({ fd, writable: false }) : createReadStream(path, { fd });
    yield* signal === undefined ? stream : addAbortSignal(signal, stream);
  } catch (error) {
    throw fileFailure(sourceName(path), error);
  }
}
