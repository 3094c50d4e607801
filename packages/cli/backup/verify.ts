/** Checks every record of backup files, backup sets or nodes' data folders, for `rlog verify FILE…`. */
import { RlogError } from '#client/errors';
import { chainFaults } from '#storage/backup/chains';
import { asBackupFault, BackupError, type BackupFile, readBackup, scanBackup } from '#storage/backup/file';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import { inspectStore } from '#storage/inspect';
import type { Local } from '../command-line/command';
import { explained } from '../io/explained';
import { EXIT } from '../io/outcome';
import { entryCount } from '../io/output';
import { chainsIn, isFolder } from './set/folder';
import { verifySet } from './set/verify';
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
  /** Only an increment that was checked alone has this field. */
  readonly restorable?: false;
  readonly fault: null;
}

interface Damaged {
  readonly file: string;
  readonly fault: string;
}

/** The result for one file. A file whose header or trailer is damaged has no `backup`. */
interface Checked {
  readonly backup?: BackupFile;
  readonly result: Intact | Damaged;
}

/**
 * Verifies each path, prints its rows, and resolves with the exit code. The files are checked together, as
 * chains, so their rows come after those of the folders.
 * @throws RlogError if a path cannot be read
 */
export async function verifyBackups(paths: readonly string[], local: Local): Promise<number> {
  checkReadOnce(paths);
  const files: Checked[] = [];
  let isSound = true;
  for (const path of paths) {
    if (!(await isFolder(path))) files.push(await explained(path, checkFile(path, local)));
    else if (!(await explained(path, checkFolder(path, local)))) isSound = false;
  }
  const faults = chainFaults(files.flatMap(({ backup }) => backup ?? []));
  for (const { backup, result } of files) {
    const fault = result.fault === null && backup !== undefined ? faults.get(backup)?.message : undefined;
    if (fault === undefined || result.fault !== null) isSound = (await report(result, local)) && isSound;
    else if (files.length === 1) await report({ ...result, restorable: false }, local);
    else {
      isSound = false;
      const { file } = result;
      await local.output.row({ file, fault }, [file, fault], `A chain cannot be restored: ${fault}`);
    }
  }
  return isSound ? EXIT.done : EXIT.refused;
}

/** Prints the result, and resolves with whether it is intact. */
async function report(result: Intact | Damaged, { output }: Local): Promise<boolean> {
  const { file } = result;
  if (result.fault !== null) {
    await output.row(result, [file, result.fault], `${file} is damaged: ${result.fault}`);
    return false;
  }
  const { entries, log, first, restorable = true } = result;
  const from = first > 1 ? `, from entry ${first} on` : '';
  const remark = restorable ? '' : ' It is an increment, and is not restorable without the backups before it.';
  await output.row(
    result,
    [file, entries, log ?? '-', 'complete', ...(restorable ? [] : ['an increment, not restorable alone'])],
    `${file} is intact: ${entryCount(entries)} of log ${log}${from}.${remark}`,
  );
  return true;
}

async function checkFile(path: string, { host }: Local): Promise<Checked> {
  let backup: BackupFile | undefined;
  const scan = async (seekable: string): Promise<BackupFile> => {
    const read = await readBackup(nodeFileSystem, seekable);
    // A pipe is verified in a temporary copy, but the result names the path that the user gave.
    backup = { ...read, path };
    await scanBackup(nodeFileSystem, read, undefined, async (offset) =>
      host.progress(`${path}: ${Math.floor((100 * offset) / read.framesTo)} %`),
    );
    return backup;
  };
  const intact = await withSeekable(path, host, scan).catch(asBackupFault);
  if (intact instanceof BackupError)
    return { ...(backup && { backup }), result: { file: path, fault: intact.message } };
  const { header, entries, end } = intact;
  const { log, node, madeAt, after } = header;
  const result = { file: path, log, node, madeAt, entries, first: after.seq + 1, seq: end.seq, fault: null };
  return { backup: intact, result };
}

/** Verifies a backup set or a node's folder, prints its rows, and resolves with whether it is intact. */
async function checkFolder(path: string, local: Local): Promise<boolean> {
  const chains = await chainsIn(path, local);
  return chains.length > 0 ? verifySet(chains, local) : report(await verifyFolder(path), local);
}

/** Verifies the data folder of a node, which may be running. */
async function verifyFolder(path: string): Promise<Intact | Damaged> {
  const found = await inspectStore(nodeFileSystem, path);
  if (found === null) throw new RlogError(`there is no store in ${path}, and no backup set`, false);
  const { logId: log, node, baseSeq, lastSeq: seq, damages } = found;
  const [damage] = damages;
  if (damage !== undefined) return { file: path, fault: `${damage.file}: ${damage.what}` };
  return { file: path, log, node, entries: seq - baseSeq, first: baseSeq + 1, seq, fault: null };
}
