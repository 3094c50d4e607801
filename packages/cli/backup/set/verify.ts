/** Checks every record of the chains of a backup set, with the code that a restore reads them by. */

import type { Local } from '#cli/command-line/command';
import type { Host } from '#cli/io/host';
import { entryCount, notify } from '#cli/io/output';
import { asBackupFault, BackupError, type BackupFile, scanBackup } from '#storage/backup/file';
import { type Chain, patternOf, readChain } from '#storage/backup/set/files';
import { mixtureIn } from '#storage/backup/set/history';
import { nodeFileSystem } from '#storage/disk/io/file-system';

/** Resolves with the chain's backups if a restore can use them. Rejects with a `BackupError` otherwise. */
export async function verifyChain(chain: Chain, host: Host): Promise<readonly BackupFile[]> {
  const backups = await readChain(nodeFileSystem, chain);
  const total = backups.reduce((sum, { framesTo }) => sum + framesTo, 0);
  let done = 0;
  for (const backup of backups) {
    await scanBackup(nodeFileSystem, backup, undefined, async (offset) =>
      host.progress(`${chain.name}: ${Math.floor((100 * (done + offset)) / total)} % verified`),
    );
    done += backup.framesTo;
  }
  return backups;
}

/** Verifies each chain, prints a row for it, and resolves with whether all are intact. */
export async function verifySet(chains: readonly Chain[], local: Local): Promise<boolean> {
  const { host, output } = local;
  const broken: Chain[] = [];
  for (const chain of chains) {
    const pattern = patternOf(chain);
    const named = { file: chain.directory, chain: chain.name };
    const backups = await verifyChain(chain, host).catch(asBackupFault);
    if (backups instanceof BackupError) {
      broken.push(chain);
      const fault = backups.message;
      await output.row({ ...named, fault }, [pattern, fault], `A chain cannot be restored: ${fault}`);
      continue;
    }
    const first = (backups[0] as BackupFile).header.after.seq + 1;
    const { header, end } = backups.at(-1) as BackupFile;
    const { log, madeAt } = header;
    const entries = end.seq - first + 1;
    const from = first > 1 ? `, from entry ${first} on` : '';
    const files = backups.length === 1 ? '1 file' : `${backups.length} files`;
    await output.row(
      { ...named, files: backups.length, log, madeAt, entries, first, seq: end.seq, fault: null },
      [pattern, entries, log, 'complete'],
      `${pattern} is intact: ${entryCount(entries)}${from}, in ${files}, until ${madeAt}.`,
    );
  }
  const newest = chains.at(-1) as Chain;
  if (broken.includes(newest)) notify(local, 'the newest chain is broken: begin a new one with rlog backup DIR --full');
  else if (broken.length > 0) notify(local, 'the newest chain is intact: move the broken ones out of the folder');
  const mixture = await mixtureIn(nodeFileSystem, chains);
  if (mixture !== null) {
    const fault = `${mixture.message}, so a restore needs --chain`;
    await output.row({ file: newest.directory, fault }, [newest.directory, fault], fault);
  }
  return broken.length === 0 && mixture === null;
}
