/**
 * Makes a backup set from a full backup, as if `rlog backup DIR` had run many times while the log grew. Ten
 * thousand real runs would take hours.
 */
import { closeSync, openSync, readSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type BackupFile, readBackup, scanBackup } from '#storage/backup/file';
import { type BackupPosition, encodeEnd, encodeHeader } from '#storage/backup/format';
import { fileNameOf, newChainName } from '#storage/backup/set/files';
import { nodeFileSystem } from '#storage/disk/io/file-system';

/** The bytes that are copied at once. */
const CHUNK_BYTES = 16 * 2 ** 20;

interface Cut {
  readonly offset: number;
  readonly position: BackupPosition;
}

/**
 * Writes one chain into `directory`, which has the records of the untrimmed log in `path`.
 * @param increments their number, and the entries in each. The full backup has the entries before them.
 */
export async function splitBackup(
  path: string,
  directory: string,
  increments: { readonly count: number; readonly entries: number },
): Promise<void> {
  const whole = await readBackup(nodeFileSystem, path);
  const fullEntries = whole.end.seq - increments.count * increments.entries;
  const cuts: Cut[] = [{ offset: whole.framesFrom, position: whole.header.after }];
  let reign = '';
  await scanBackup(nodeFileSystem, whole, ({ offset, size, running: checksum }, { index, seq, epoch, control }) => {
    if (control?.control === 'epoch') reign = control.reign;
    const endsFile = control === null && seq >= fullEntries && (seq - fullEntries) % increments.entries === 0;
    if (endsFile && seq < whole.end.seq)
      cuts.push({ offset: offset + size, position: { index, seq, epoch, reign, checksum } });
  });
  cuts.push({ offset: whole.framesTo, position: whole.end });
  const chain = newChainName([], whole.header.log, Date.now());
  const source = openSync(path, 'r');
  for (let at = 1; at < cuts.length; at += 1) {
    const [from, to] = [cuts[at - 1], cuts[at]] as [Cut, Cut];
    const [after, end] = [from.position, to.position];
    const header = { ...whole.header, after, last: { index: end.index, seq: end.seq, epoch: end.epoch } };
    const trailer = { records: end.index - after.index, entries: end.seq - after.seq, end };
    const start = encodeHeader(header);
    const framesTo = start.length + to.offset - from.offset;
    const backup: BackupFile = { ...trailer, path, header, framesFrom: start.length, framesTo };
    const file = openSync(join(directory, fileNameOf(chain, backup)), 'wx');
    writeFileSync(file, start);
    for (let offset = from.offset; offset < to.offset; offset += CHUNK_BYTES) {
      const bytes = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, to.offset - offset));
      writeFileSync(file, bytes.subarray(0, readSync(source, bytes, { position: offset })));
    }
    writeFileSync(file, encodeEnd(trailer));
    closeSync(file);
  }
  closeSync(source);
}
