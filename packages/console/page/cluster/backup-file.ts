/**
 * Provides the file into which the page saves a backup.
 *
 * The Save dialog creates the chosen file, or empties an existing one, before the page gets its handle. The
 * page can neither prevent that nor tell the two cases apart. The dialog cannot wait for the end of the
 * download either, because a backup may not fit into memory.
 */
import type { BackupRequest } from '#console/model/operator';
import { bytes } from './units';

type BackupStream = BackupRequest['file'];

export interface BackupFile {
  /** Opens the file for writing. The contents appear only when the stream is closed. */
  open(): Promise<BackupStream>;
  /**
   * Deletes the empty file that a failed backup has left. Resolves with the sentences that tell the user what
   * became of the file, or with an empty text if no file was touched.
   */
  discard(): Promise<string>;
}

interface FileHandle extends FileSystemFileHandle {
  /** Deletes the file. The method is not standard, so a call may throw a `TypeError`. */
  remove(): Promise<void>;
}

/** The File System Access API, which Chromium offers on HTTPS and localhost. */
interface FilePicker {
  showSaveFilePicker?(options: { suggestedName: string }): Promise<FileHandle>;
}

/** Without that API, the page must hold the whole backup in memory before saving it, up to this limit. */
const BUFFERED_BYTES_MAX = 256 * 1024 * 1024;
/** The blob's URL stays valid for this time, which is long enough for the browser to start saving. */
const URL_LIFETIME_MS = 10_000;

export function hasSaveDialog(): boolean {
  return (globalThis as FilePicker).showSaveFilePicker !== undefined;
}

/** Asks the user for a file if the browser can. Rejects with an `AbortError` if the dialog is dismissed. */
export async function chooseBackupFile(name: string): Promise<BackupFile> {
  const handle = await (globalThis as FilePicker).showSaveFilePicker?.({ suggestedName: name });
  if (handle === undefined) return { open: async () => bufferedFile(name), discard: async () => '' };
  return { open: () => handle.createWritable(), discard: () => discard(handle) };
}

async function discard(handle: FileHandle): Promise<string> {
  const replaced = 'If you chose to replace a file, the browser has erased its contents.';
  try {
    // A file with contents is an older one that this browser has not emptied, and must not be deleted.
    if ((await handle.getFile()).size > 0) return `"${handle.name}" is unchanged.`;
    await handle.remove();
    return replaced;
  } catch {
    return `The empty file "${handle.name}" is not a backup, and this page cannot delete it. ${replaced}`;
  }
}

function bufferedFile(name: string): BackupStream {
  const parts: Blob[] = [];
  let size = 0;
  return new WritableStream({
    write(chunk) {
      size += chunk.length;
      if (size > BUFFERED_BYTES_MAX)
        throw new Error(`this browser can save at most ${bytes(BUFFERED_BYTES_MAX)}; use "rlog backup"`);
      parts.push(new Blob([chunk]));
    },
    close() {
      const href = URL.createObjectURL(new Blob(parts));
      Object.assign(document.createElement('a'), { href, download: name }).click();
      setTimeout(() => URL.revokeObjectURL(href), URL_LIFETIME_MS);
    },
  });
}
