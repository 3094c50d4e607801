/** Prints what a run of `rlog backup DIR` has added to a set, deleted from it, and left to the operator. */

import type { Local } from '#cli/command-line/command';
import { inOneLine } from '#cli/io/output';
import { RlogError } from '#client/errors';
import { type Chain, patternOf } from '#storage/backup/set/files';
import { savedOf } from '../saved';
import type { Tidied } from './keep';
import type { Reason } from './plan';
import type { Updated } from './update';

const REASONS: Readonly<Record<Reason, string>> = {
  first: 'this is the first backup in the folder',
  restore: 'the log was restored or forced',
  erasure: 'entries were erased',
  trim: 'the log was trimmed past the last file',
  size: 'the increments outweigh their full backup',
  damage: 'the newest chain cannot be restored',
  asked: '--full asks for it',
};

/**
 * @throws RlogError after the report, if a full backup that was due has failed, or `--keep` has met damage
 */
export async function reportUpdate(directory: string, updated: Updated, { output }: Local): Promise<void> {
  const { plan, chain, backup, isStale, tidied, fullFailure } = updated;
  const { saved, cells, sentence } = savedOf(backup, isStale);
  const names = (chains: readonly Chain[]) => chains.map(({ name }) => name);
  const value = {
    directory,
    chain,
    added: plan.add,
    ...(plan.add === 'full' && { reason: plan.reason }),
    ...saved,
    index: backup.end.index,
    ...(tidied && { deleted: names(tidied.deleted), former: names(tidied.former), erased: names(tidied.erased) }),
  };
  if (plan.add === 'nothing') {
    await output.row(
      { ...value, file: null, first: null, bytes: 0 },
      [directory, saved.seq, saved.log, 'nothing new'],
      `Nothing is new: ${directory} has the log ${saved.log} up to entry ${saved.seq}.`,
    );
  } else await output.row(value, cells, sentence);
  const lines = tidied === null ? [] : linesOf(tidied);
  if (plan.add === 'full') {
    const fault = plan.fault === undefined ? '' : `: ${plan.fault}`;
    lines.unshift(`This full backup begins a chain, because ${REASONS[plan.reason]}${fault}.`);
  }
  for (const line of lines) await output.say(inOneLine(line));
  if (fullFailure !== undefined && plan.add === 'increment') {
    const what = 'the backup is up to date by an increment, but a full backup is due and has failed';
    throw new RlogError(`${what}: ${fullFailure.message}`, false, { cause: fullFailure });
  }
  if (tidied?.fault)
    throw new RlogError(`--keep deletes nothing, because a chain cannot be restored: ${tidied.fault}`, false);
}

function linesOf({ deleted, former, erased }: Tidied): string[] {
  const line = (title: string, chains: readonly Chain[]) =>
    chains.length === 0 ? [] : [`${title}: ${chains.map(patternOf).join(' ')}`];
  return [
    ...line('Deleted', deleted),
    ...line('Chains of former logs stay until you delete them', former),
    ...line('These chains may still hold erased entries, so delete them or use --keep with --expire-erased', erased),
  ];
}
