/** Tells the operator how the result of `rlog restore` differs from the log at `--until`. */
import { keptEntries } from '#protocol/entry';
import type { Control } from '#protocol/record';
import type { Restored } from '#storage/backup/restore';

const CHANGES: Readonly<Record<Control['control'], string>> = {
  trim: 'a trim',
  format: 'an upgrade',
  members: 'a change of members',
  epoch: 'an election',
};

/** One sentence for each difference. */
export function restoreWarnings({ last, omitted, deviations }: Restored): readonly string[] {
  const { missing, idsFrom, undonePurge, undated, backupEnd } = deviations;
  const changes = undated?.map((kind) => CHANGES[kind]).join(' and ');
  return [
    omitted > 0 && `Entry ${last + omitted} is inside an atomic append, so the restore stops before entry ${last + 1}.`,
    missing &&
      `The backup no longer has ${keptEntries(missing)}, so the restored log lacks them. An earlier backup may have them.`,
    idsFrom !== undefined &&
      `A later trim has expired the ids of the entries before ${idsFrom}, so retries with them may be appended again.`,
    undonePurge !== undefined &&
      `The restore undoes a purge. To repeat it, run: rlog trim ${Math.min(undonePurge, last + 1)} --purge`,
    changes !== undefined &&
      `The restore leaves out ${changes} after entry ${last}: the backup cannot tell whether that was before --until.`,
    backupEnd &&
      `The backup ends before --until: it was made at ${backupEnd.madeAt}, and its last entry is ${backupEnd.seq}.`,
  ].filter((warning) => typeof warning === 'string');
}
