/**
 * Reads files with O_DIRECT, which bypasses the page cache. The scrub and repairs use it to see what the disk
 * really holds.
 *
 * O_DIRECT needs aligned offsets and an aligned buffer, and a `WebAssembly.Memory` is the only aligned memory
 * that Node offers. Each such memory reserves gigabytes of address space, so all reads share one and run one
 * at a time.
 */
import fs from 'node:fs';
import { systemErrorCode } from '#process/system-error';

declare const WebAssembly: { readonly Memory: new (size: { initial: number }) => { readonly buffer: ArrayBuffer } };

const ALIGNMENT = 4096;
/**
 * The buffer's size in WebAssembly pages of 64 KiB. It holds a chunk of the scrub, plus the padding for
 * alignment.
 */
const MEMORY_PAGES = 5;

/** The shared buffer. It is undefined before the first open, and null if direct reads are unavailable. */
let aligned: Uint8Array | null | undefined;
let readQueue: Promise<unknown> = Promise.resolve();

/**
 * Opens a file for direct reads, and resolves with its descriptor. Resolves with null if the platform or the
 * file system has no direct reads. Rejects with the system error of the open.
 */
export async function openDirect(path: string): Promise<number | null> {
  const { O_RDONLY, O_DIRECT } = fs.constants;
  if (aligned === undefined) aligned = O_DIRECT === undefined ? null : allocate();
  if (aligned === null) return null;
  let fd: number | null = null;
  try {
    fd = fs.openSync(path, O_RDONLY | O_DIRECT);
    // Some file systems accept O_DIRECT at the open, and refuse only the read.
    await readDirect(fd, new Uint8Array(1), 0);
  } catch (error) {
    const isUnsupported = systemErrorCode(error) === 'EINVAL';
    if (isUnsupported) {
      if (fd !== null) fs.closeSync(fd);
      return null;
    }
    // Any other error of the trial read, such as a bad sector, is left for the caller's own reads to find.
    const hasOpenFailed = fd === null;
    if (hasOpenFailed) throw error;
  }
  return fd;
}

/**
 * Fills `into` as far as the file goes, and resolves with the number of bytes read. Nothing needs to be
 * aligned.
 */
export function readDirect(fd: number, into: Uint8Array, position: number): Promise<number> {
  const reading = readQueue.then(async () => {
    const buffer = aligned as Uint8Array;
    let done = 0;
    for (let isEnd = false; done < into.length && !isEnd;) {
      const skipped = (position + done) % ALIGNMENT;
      const wanted = Math.min(buffer.length, skipped + into.length - done);
      const length = Math.ceil(wanted / ALIGNMENT) * ALIGNMENT;
      const count = await new Promise<number>((resolve, reject) =>
        fs.read(fd, buffer, 0, length, position + done - skipped, (error, n) => (error ? reject(error) : resolve(n))),
      );
      const part = buffer.subarray(skipped, Math.min(count, wanted));
      into.set(part, done);
      done += part.length;
      isEnd = count === 0 || count % ALIGNMENT !== 0;
    }
    return done;
  });
  readQueue = reading.catch(() => undefined);
  return reading;
}

/** Returns null if the memory is unavailable, as under `ulimit -v` or `--jitless`. */
function allocate(): Uint8Array | null {
  try {
    return new Uint8Array(new WebAssembly.Memory({ initial: MEMORY_PAGES }).buffer);
  } catch {
    return null;
  }
}
