/** Checks every record of backup files or of nodes' data folders, for `rlog verify FILE…`. */
import { stat } from 'node:fs/promises';
import { RlogError } from '#client/errors';
import { BackupError, readBackup, scanBackup } from '#storage/backup/file';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import { inspectStore } from '#storage/inspect';
import type { Local } from '../command-line/command';
import { explained } from '../io/explained';
import { EXIT } from '../io/outcome';
import { checkReadOnce, withSeekable } from './spool';

/** The result for an intact file or folder. */
interface Intact {
  readonly file: string;
  readonly log: string | null;
  readonly node: string | null;
  /** The time at which the backup was made. A folder has none. */
  readonly madeAt?: string;
  readonly entries: number;
  /** The seq of the first entry. */
  readonly first: number;
  /** The seq of the last entry. */
  readonly seq: number;
  readonly fault: null;
}

interface Damaged {
  readonly file: string;
  readonly fault: string;
}

/**
 * Verifies each path, prints a row for it, and resolves with the exit code.
 * @throws RlogError if a path cannot be read
 */
export async function verifyBackups(paths: readonly string[], { host, output }: Local): Promise<number> {
  checkReadOnce(paths);
  let isSound = true;
  for (const path of paths) {
    const onProgress = (percent: number) => host.progress(`${path}: ${percent} %`);
    const asDamaged = (error: unknown): Damaged => {
      if (!(error instanceof BackupError)) throw error;
      return { file: path, fault: error.message };
    };
    // A pipe is verified in a temporary copy, but the result names the path that the user gave.
    const verifying = withSeekable(path, host, async (file) => ({ ...(await verify(file, onProgress)), file: path }));
    const found = await explained(path, verifying.catch(asDamaged));
    if (found.fault === null) {
      const { entries, log, first } = found;
      const from = first > 1 ? `, from entry ${first} on` : '';
      await output.row(
        found,
        [path, entries, log ?? '-', 'complete'],
        `${path} is intact: ${entries} ${entries === 1 ? 'entry' : 'entries'} of log ${log}${from}.`,
      );
    } else {
      isSound = false;
      await output.row(found, [path, found.fault], `${path} is damaged: ${found.fault}`);
    }
  }
  return isSound ? EXIT.done : EXIT.refused;
}

async function verify(path: string, onProgress: (percent: number) => void): Promise<Intact | Damaged> {
  if ((await stat(path)).isDirectory()) return verifyFolder(path);
  const backup = await readBackup(nodeFileSystem, path);
  const { header, entries, end, framesTo } = backup;
  await scanBackup(nodeFileSystem, backup, undefined, async (offset) =>
    onProgress(Math.floor((100 * offset) / framesTo)),
  );
  const { log, node, madeAt, after } = header;
  return { file: path, log, node, madeAt, entries, first: after.seq + 1, seq: end.seq, fault: null };
}

/** Verifies the data folder of a node, which may be running. */
async function verifyFolder(path: string): Promise<Intact | Damaged> {
  const found = await inspectStore(nodeFileSystem, path);
  if (found === null) throw new RlogError(`there is no store in ${path}`, false);
  const { logId: log, node, baseSeq, lastSeq: seq, damages } = found;
  const [damage] = damages;
  if (damage !== undefined) return { file: path, fault: `${damage.file}: ${damage.what}` };
  return { file: path, log, node, entries: seq - baseSeq, first: baseSeq + 1, seq, fault: null };
}
