/**
 * Builds the warnings of `rlog restore`. They say where the restored log differs from the log as it was at
 * `--until`, and where an erasure did not have the effect that the operator may expect.
 *
 * The operator selects the entries to erase by their stream, or in a *list* with one line for each entry
 * (`--erase`). A selected entry is *blanked*, which leaves an empty message, or gets a *mask*: a replacement
 * message and headers from its line.
 */
import { keptEntries } from '#protocol/entry';
import type { Restored } from '#storage/backup/restore';
import type { Sequel } from '#storage/backup/set/choice';
import { entryCount } from '../io/output';

const CONTROL_NAMES = { trim: 'a trim', members: 'a change of members' } as const;

/** Returns one warning for each difference. */
export function restoreWarnings(restored: Restored & Pick<Sequel, 'erasedIn'>): readonly string[] {
  const { last, omitted, dropped, deviations, erased, erasedIn } = restored;
  const { trimmed = 0, beyond = 0, sameMessage = 0, unblanked = 0 } = erased ?? {};
  const { missing, idsFrom, undonePurge, undated, backupEnd, laterRestore } = deviations;
  const omittedControls = undated?.map((kind) => CONTROL_NAMES[kind]).join(' and ');
  return [
    erasedIn &&
      `The later chain ${erasedIn.name} records an erasure, whose entries this restore may bring back. Erase them again.`,
    // `last` is the seq of the last restored entry. `omitted` more entries were left out, because the restore
    // would otherwise end inside their atomic append.
    omitted > 0 && `Entry ${last + omitted} is inside an atomic append, so the restore stops before entry ${last + 1}.`,
    (dropped?.notices ?? 0) > 0 &&
      'Without the dropped erasure notices, read models keep erased data. Append them again: docs/operations/bad-release.md.',
    missing &&
      `The backup no longer has ${keptEntries(missing)}, so the restored log lacks them. An earlier backup may have them.`,
    idsFrom !== undefined &&
      `A later trim has expired the ids of the entries before ${idsFrom}, so retries with them may be appended again.`,
    // A purge after `--until` removed the entries below the seq `undonePurge`, and the restored log has some
    // of them again. That seq may lie beyond the restored log.
    undonePurge !== undefined &&
      `The restore undoes a purge. To repeat it, run: rlog trim ${Math.min(undonePurge, last + 1)} --purge`,
    // Control records have no timestamp, so those after the last restored entry may be `undated`.
    omittedControls !== undefined &&
      `The restore leaves out ${omittedControls} after entry ${last}: the backup cannot tell whether that was before --until.`,
    backupEnd &&
      `The backup ends before --until: it was made at ${backupEnd.madeAt}, and its last entry is ${backupEnd.seq}.`,
    laterRestore !== undefined &&
      `This log was made by a restore at ${laterRestore}, after --until. The result lacks what that restore dropped.`,
    trimmed > 0 &&
      `Already trimmed: ${entryCount(trimmed)} of those to erase. The id index may keep a checksum of each message.`,
    beyond > 0 &&
      `Beyond the restored log, which ends at seq ${last}: ${entryCount(beyond)} of those to erase. Is this the newest backup?`,
    sameMessage > 0 && `The list repeats the message of ${entryCount(sameMessage)}, which therefore stays in the log.`,
    // `--erase-stream` blanks an entry even if the list has a mask for it. A later erasure with only the list
    // writes the mask's text back.
    unblanked > 0 &&
      `The list gives a message to ${entryCount(unblanked)} that an earlier erasure had blanked. If that was --erase-stream, remove those masks and restore again.`,
  ].filter((warning) => typeof warning === 'string');
}
