/**
 * Implements `rlog lab --out FILE`. The lab is a simulated cluster that runs in the browser. The build
 * bundles it into one HTML file, which this module copies to FILE.
 */
import { randomBytes } from 'node:crypto';
import { open, readFile, realpath, rename, rm, stat, writeFile } from 'node:fs/promises';
import { FileError } from '#process/file-error';
import { nullIfMissing } from '#process/system-error';

/**
 * The tag that identifies a lab file. The build puts it within the first `HEAD_BYTES`
 * (tools/lab-file-plugin.mts).
 */
const MARK = '<meta name="generator" content="rlog lab">';
const HEAD_BYTES = 512;

/**
 * Copies the lab file atomically. An existing file is replaced only if it is empty or a lab file itself.
 *
 * @throws FileError
 */
export async function copyLabFile({ from, to }: { readonly from: string; readonly to: string }): Promise<void> {
  const html = await readFile(from).catch((error: unknown) => {
    throw new FileError(from, error);
  });
  try {
    await replace(await targetOf(to), html);
  } catch (error) {
    throw new FileError(to, error);
  }
}

/**
 * Returns the path to write to, following symbolic links. Throws if something at that path must not be
 * replaced.
 */
async function targetOf(path: string): Promise<string> {
  const found = await stat(path).catch(nullIfMissing);
  if (found === null) return path;
  if (!found.isFile()) throw new Error(found.isDirectory() ? 'it is a folder' : 'it is not a regular file');
  if (found.size > 0 && !(await headOf(path)).includes(MARK))
    throw new Error('it exists, and is not a lab file. Delete it, or name another file');
  return realpath(path);
}

async function headOf(path: string): Promise<Buffer> {
  const file = await open(path);
  const { buffer } = await file.read(Buffer.alloc(HEAD_BYTES)).finally(() => file.close());
  return buffer;
}

async function replace(path: string, content: Buffer): Promise<void> {
  const part = `${path}.${randomBytes(4).toString('hex')}.part`;
  try {
    await writeFile(part, content, { flag: 'wx', flush: true });
    await rename(part, path);
  } finally {
    await rm(part, { force: true });
  }
}
