/**
 * Streams a backup into a file. A response can end cleanly and still be partial, after a trim or behind a
 * proxy. The file is therefore saved only if it ends with the trailer of a complete backup
 * (shared/storage/backup/format.ts).
 */
import type { BackupRequest } from '../model/operator';
import { Refusal } from '../model/source';

const STALLED_MS = 60_000;
/**
 * The size of the download's end that is kept to find the trailer. It is several times the length of a
 * trailer.
 */
const TAIL_BYTES = 2_048;
const TRAILER = /\n(\{.*\})\n[0-9a-f]{8}\n$/;

/** Writes the response of `open` to `file`, and resolves with the last seq in the backup. */
export async function saveBackup(
  open: (signal: AbortSignal) => Promise<Response>,
  { file, signal, onProgress }: Omit<BackupRequest, 'linearizable'>,
): Promise<number> {
  const ended = new AbortController();
  const watch = () => setTimeout(() => ended.abort(new Error('the node sent nothing for a minute')), STALLED_MS);
  let watchdog = watch();
  const writer = file.getWriter();
  try {
    const response = await open(AbortSignal.any([signal, ended.signal]));
    const estimatedBytes = Number(response.headers.get('Rlog-Size'));
    const reader = response.body?.getReader();
    const decoder = new TextDecoder();
    let bytes = 0;
    let tail = '';
    for (let read = await reader?.read(); read?.done === false; read = await reader?.read()) {
      clearTimeout(watchdog);
      bytes += read.value.length;
      tail = (tail + decoder.decode(read.value.subarray(-TAIL_BYTES))).slice(-TAIL_BYTES);
      await writer.write(read.value);
      onProgress({ bytes, estimatedBytes });
      watchdog = watch();
    }
    const seq = lastSeq(tail);
    await writer.close();
    return seq;
  } catch (error) {
    await writer.abort();
    throw error instanceof Refusal ? error : new Refusal((error as Error).message);
  } finally {
    clearTimeout(watchdog);
    ended.abort();
  }
}

/** Returns the last seq that the trailer names. Throws a `Refusal` if the backup is incomplete. */
function lastSeq(tail: string): number {
  const { end, stopped } = JSON.parse(TRAILER.exec(tail)?.[1] ?? '{}') as { end?: { seq: number }; stopped?: string };
  if (end !== undefined) return end.seq;
  if (stopped === 'erased') throw new Refusal('entries were erased during the download');
  throw new Refusal(stopped === undefined ? 'the download was cut short' : 'the log was trimmed during the download');
}
