/**
 * Builds a node's data folder from backups, for `rlog restore`. This file reads the inputs and reports
 * progress, and shared/storage/backup/restore.ts writes the store.
 */
import { RlogError } from '#client/errors';
import { inChainOrder } from '#storage/backup/chains';
import { Erasure } from '#storage/backup/erasure';
import { BackupError, type BackupFile, readBackups } from '#storage/backup/file';
import type { BackupHeader } from '#storage/backup/format';
import { type Restored, RestoreRefused, restoreStore } from '#storage/backup/restore';
import type { Until } from '#storage/backup/restore-point';
import { chooseChain, type Sequel, sequelOf } from '#storage/backup/set/choice';
import { type Chain, chainNamed, readChain } from '#storage/backup/set/files';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import type { Local } from '../command-line/command';
import { WrongUse } from '../io/outcome';
import { readEraseList } from './erase-list';
import { chainsIn, isFolder } from './set/folder';

interface Wanted {
  /** The folder of a backup set, or the paths of a full backup and its increments. */
  readonly files: readonly string[];
  /** The name of the set's chain to restore, or null to let `until` decide. */
  readonly chain: string | null;
  readonly directory: string;
  readonly node: string;
  /** The LOG_NAME of the restored log, or null to keep the name in the backup. */
  readonly logName: string | null;
  readonly until: Until | null;
  /** Whether to keep the log id (`--same-log`). The restored log then needs `rlog force`. */
  readonly sameLog: boolean;
  /** Whether the restored log does without its former members (`--alone`). */
  readonly alone: boolean;
  /** The path of the list of entries to erase, or null if there is none. */
  readonly list: string | null;
  /** The streams to erase, or null if there are none. */
  readonly streams: readonly string[] | null;
}

/** The backups to restore. */
interface Source extends Sequel {
  readonly backups: readonly BackupFile[];
  /** Their chain, or null if they were named as files. */
  readonly chain: Chain | null;
}

/**
 * Resolves when the folder is complete. `source` is the header of the last backup.
 * @throws RlogError if the list is invalid or the restore is refused. File, backup and storage errors pass
 * through.
 */
export async function restore(
  wanted: Wanted,
  local: Local,
): Promise<Restored & Pick<Source, 'chain' | 'erasedIn'> & { readonly source: BackupHeader }> {
  const { list, streams } = wanted;
  const { host } = local;
  const listed = list === null ? new Map() : await readEraseList(list, host);
  const isErasing = list !== null || streams !== null;
  const erasure = isErasing ? new Erasure(listed, new Set(streams)) : undefined;
  try {
    const { backups, chain, later, erasedIn } = await sourceOf(wanted, local);
    const source = backups.at(-1) as BackupFile;
    const last = (later?.backups.at(-1) ?? source).end.seq;
    const onProgress = (seq: number) =>
      host.progress(`${seq} of ${last} entries read, ${Math.floor((100 * seq) / Math.max(last, 1))} %`);
    const restored = await restoreStore({ ...wanted, backups, later, erasure, onProgress });
    return { ...restored, chain, erasedIn, source: source.header };
  } catch (error) {
    if (error instanceof RestoreRefused) throw new RlogError(error.message, false, { cause: error });
    if (!(error instanceof BackupError) || !(await isSet(wanted))) throw error;
    const advice = 'To restore less, name the intact files before that place, or another chain with --chain';
    throw new RlogError(`${error.message}. ${advice}`, false, { cause: error });
  }
}

async function isSet({ files }: Wanted): Promise<boolean> {
  return files.length === 1 && isFolder(files[0] as string);
}

async function sourceOf(wanted: Wanted, local: Local): Promise<Source> {
  const { files, chain: name, until } = wanted;
  if (!(await isSet(wanted))) {
    if (name !== null) throw new WrongUse('--chain needs the folder of a backup set, and quotes around a *');
    return { backups: await readBackups(nodeFileSystem, files, inChainOrder), chain: null };
  }
  const directory = files[0] as string;
  const chains = await chainsIn(directory, local);
  if (chains.length === 0) throw new RestoreRefused(`${directory} is a folder without a backup set`);
  const chain = name === null ? await chooseChain(nodeFileSystem, chains, until) : chainNamed(chains, name);
  if (chain === null)
    throw new RestoreRefused(`--chain ${name} names no single chain of ${directory}: rlog verify lists them`);
  const backups = await readChain(nodeFileSystem, chain);
  return { chain, backups, ...(await sequelOf(nodeFileSystem, chains.slice(chains.indexOf(chain)), until !== null)) };
}
