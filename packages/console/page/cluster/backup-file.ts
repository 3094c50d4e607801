/** Opens the file into which the page saves a backup. */
import type { BackupRequest } from '#console/model/operator';
import { bytes } from './units';

type BackupFile = BackupRequest['file'];

/** The File System Access API, which Chromium offers on HTTPS and localhost. */
interface FilePicker {
  showSaveFilePicker?(options: { suggestedName: string }): Promise<{ createWritable(): Promise<BackupFile> }>;
}

/** Without that API, the page must hold the whole backup in memory before saving it, up to this limit. */
const BUFFERED_BYTES_MAX = 256 * 1024 * 1024;
/** The blob's URL stays valid for this time, which is long enough for the browser to start saving. */
const URL_LIFETIME_MS = 10_000;

/**
 * Opens the file for a backup. Its contents appear only when the stream is closed. Rejects with an
 * `AbortError` if the user dismisses the file dialog.
 */
export async function openBackupFile(name: string): Promise<BackupFile> {
  const handle = await (globalThis as FilePicker).showSaveFilePicker?.({ suggestedName: name });
  return handle?.createWritable() ?? bufferedFile(name);
}

function bufferedFile(name: string): BackupFile {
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
