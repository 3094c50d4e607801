/**
 * Defines `rlog backup`, which copies the log into a backup set or a file, and `rlog restore`, which builds a
 * node's data folder from those. The modules in ../backup do the work.
 */

import { defineProgram, flag, option, selector } from '#process/cli/program';
import { nameField, pathField, textField } from '#process/setting-fields';
import { keptEntries } from '#protocol/entry';
import type { Dropped } from '#storage/backup/dropped';
import type { Restored } from '#storage/backup/restore';
import { patternOf } from '#storage/backup/set/files';
import { eraseSteps } from '../backup/erase-steps';
import { ALLOW_STALE } from '../backup/freshness';
import { restoreWarnings } from '../backup/restore-warnings';
import { savedOf } from '../backup/saved';
import { namesFolder } from '../backup/set/folder';
import { reportUpdate } from '../backup/set/report';
import { updateSet } from '../backup/set/update';
import { checkReadOnce, withAllSeekable } from '../backup/spool';
import { takeBackup } from '../backup/take';
import { defineCommand, defineLocal, numberField } from '../command-line/command';
import { SEPARATOR, streamsField } from '../command-line/entry-options';
import { keepField, untilField } from '../command-line/time-option';
import { explained } from '../io/explained';
import { changing } from '../io/interrupt';
import { EXIT, WrongUse } from '../io/outcome';
import { entryCount, inOneLine } from '../io/output';
import { isStandardOutput } from '../io/sink';

const MEBIBYTE = 2 ** 20;

export const BACKUP = defineCommand(
  defineProgram({
    does: 'Writes a verified backup of the log to a folder or a file.',
    synopsis: ['rlog backup DIR [--keep AGE] [options]', 'rlog backup FILE [--since EARLIER] [options]'],
    options: {
      '--keep': selector('AGE', 'delete a chain of DIR once a later, verified chain is this old, as in 30d', keepField),
      '--expire-erased': flag('let --keep also delete the chains that still hold erased entries'),
      '--full': flag('begin a new chain in DIR, even if an increment would do'),
      '--since': selector(
        'EARLIER',
        'incremental backup: only the records after the backup file EARLIER',
        textField(null),
      ),
      '--overwrite': flag('replace FILE if it exists'),
      '--rate': option('MIB', 'limit the download to this many MiB per second', numberField(1)),
      '--allow-stale': ALLOW_STALE,
    },
    operands: { min: 1, max: 1, rule: 'the name of one folder or file is needed' },
    notes: `DIR is a backup set: an existing folder, or a name that ends with /. Each run adds an increment,
or begins a chain with a full backup and says why. If nothing is new, it writes nothing.

Saves everything that was committed before the command began, or fails. The data comes from an
up-to-date secondary if there is one. A file appears only when it is complete, verified and synced.
A read token is sufficient. The command runs at low CPU priority. For - (standard output), a pipe
or a device, the backup is first verified in TMPDIR, which needs room for it.
After rlog erase, the next backup is a full one, and it waits until a node has finished.

Examples:
  rlog backup backups/ --keep 30d
  rlog backup rlog-$(date +%F).backup --rate 20
  rlog backup monday.backup --since sunday.backup`,
  }),
  async ({ values, operands: [path = ''] }, context) => {
    const { '--rate': rate, '--overwrite': overwrite, '--since': since, '--allow-stale': allowStale } = values;
    const { '--keep': keepMs, '--expire-erased': expiresErased, '--full': wantsFull } = values;
    const isSet = since === null && !overwrite && !isStandardOutput(path) && (await namesFolder(path));
    if (!isSet && (keepMs !== null || wantsFull))
      throw new WrongUse('--keep and --full need a folder, without --since and --overwrite: end its name with /');
    if (expiresErased && keepMs === null) throw new WrongUse('--expire-erased needs --keep');
    if (isStandardOutput(path) && context.host.isTerminal)
      throw new WrongUse('a backup is binary: redirect standard output, or name a file');
    context.host.lowerPriority();
    const wanted = { allowStale, bytesPerSecond: rate === null ? null : rate * MEBIBYTE };
    if (isSet) {
      const keep = keepMs === null ? null : { ms: keepMs, expiresErased };
      const updated = await explained(path, updateSet({ ...wanted, directory: path, keep, wantsFull }, context));
      await reportUpdate(path, updated, context);
      return EXIT.done;
    }
    const backup = await explained(path, takeBackup({ ...wanted, path, overwrite, since }, context));
    const { saved, cells, sentence } = savedOf(backup, backup.stale);
    if (!isStandardOutput(path)) await context.output.row(saved, cells, sentence);
    return EXIT.done;
  },
);

export const RESTORE = defineLocal(
  defineProgram({
    does: 'Restores the data folder of a node from backups.',
    synopsis: ['rlog restore SET --data DIR [options]', 'rlog restore FILE… --data DIR [options]'],
    options: {
      '--data': option('DIR', 'the new folder (DATA_DIR of the node); must be empty', pathField()),
      '--node': option('NAME', 'NODE_ID of the node that will use the folder (master)', nameField('master')),
      '--log-name': option('NAME', 'LOG_NAME of the node (default: from the backup)', nameField<string | null>(null)),
      '--until': selector(
        'SEQ|TIME',
        'point-in-time restore: stop after this seq, or before the first later timestamp',
        untilField,
      ),
      '--chain': selector('NAME', 'the chain of SET to restore, as rlog verify names it', textField(null)),
      '--same-log': flag('keep the log id; the restored log then needs rlog force'),
      '--alone': flag('make a log of one node, which does not take the former members'),
      '--erase': selector('LIST', 'blank or mask the entries in this NDJSON file', textField(null)),
      '--erase-stream': option('NAME', 'blank all entries of this stream; may be repeated', streamsField, {
        isList: true,
        separator: SEPARATOR,
      }),
    },
    operands: { min: 1, max: Number.POSITIVE_INFINITY, rule: 'the name of a backup is needed' },
    notes: `SET is a folder that rlog backup keeps. Its newest chain is restored, or with --until the newest that
holds that moment. Or name one full backup and its increments. A backup from - (standard input) or
a pipe is copied to TMPDIR.

TIME is ISO 8601 with a zone, a date for its first moment in UTC, or an age such as 2h. --until undoes
later trims and changes of members, counts what it drops, and names what the backup no longer has. It
never splits an atomic append. To keep the good entries, see docs/operations/bad-release.md.

The result is a new log with the same seqs, ids, times and messages. Start its node with LOG_ID set to the id
that this command shows, and the others with empty folders: docs/operations/backup-retention.md. Resume
tokens stay valid up to the restored end, unless --log-name gives the log another name.

If its first start has no SECONDARIES, the log takes its former members, except with --alone or another name.

A line of LIST is {"seq":7,"id":"order-7"}, with "message" and "headers" if the entry is to get new ones.
Erasing needs an outage, and you must delete the old copies: docs/operations/erasure.md.

Examples:
  rlog restore backups --data ./data/master
  rlog restore sunday.backup monday.backup --data ./data/master
  rlog restore backups --data ./data/master --until 2026-05-01T12:00:00Z
  rlog restore last.backup --data ./new/master --erase-stream user-7`,
  }),
  async ({ values, operands: paths }, local) => {
    const { host, output } = local;
    const { '--data': directory, '--node': node, '--log-name': name, '--until': until, '--same-log': sameLog } = values;
    if (directory === null) throw new WrongUse('--data must name the folder to make');
    const { '--erase': list, '--erase-stream': streams, '--alone': alone, '--chain': chain } = values;
    const isErasing = list !== null || streams !== null;
    if (sameLog && isErasing)
      throw new WrongUse('--same-log cannot erase: a member that returns would still serve the entries');
    if (sameLog && alone)
      throw new WrongUse('--same-log keeps the members: force the log, then run rlog members remove for each');
    // Standard input can be read only once, so at most one of the files may be `-`.
    checkReadOnce([...paths, list ?? '']);
    // This module loads the store and its logger, so it is loaded only when the command runs.
    const { restore } = require('../backup/restore') as typeof import('../backup/restore');
    const restored = await changing(host, `${directory} may hold an unfinished restore. Run the command again.`, () =>
      explained(
        directory,
        withAllSeekable(paths, host, (files) =>
          restore({ files, chain, directory, node, logName: name, until, sameLog, alone, list, streams }, local),
        ),
      ),
    );
    // `omitted` counts the entries that were left out so as not to split an atomic append. `deviations` holds
    // the other ways in which the result differs from the request, such as entries that the backup lacks.
    const { log, logName, first, last, omitted, dropped, deviations, formerMembers, members, erased, source } =
      restored;
    const steps = erased === undefined ? [] : eraseSteps(restored, source.logName, node);
    const backup = { node: source.node, madeAt: source.madeAt, seq: source.last.seq };
    const entries = last - first + 1;
    const sentence = `${directory} is the folder of ${node}: the log ${log}, ${keptEntries({ first, last })}.`;
    const untilTime = until !== null && 'time' in until ? until.time.toISOString() : undefined;
    await output.row(
      {
        directory,
        node,
        log,
        logName,
        entries,
        first,
        last,
        formerMembers,
        members,
        ...(untilTime !== undefined && { until: untilTime }),
        ...(omitted > 0 && { omitted }),
        ...(restored.chain !== null && { chain: restored.chain.name }),
        ...(restored.erasedIn && { lacksErasureOf: restored.erasedIn.name }),
        ...(dropped && { dropped }),
        ...deviations,
        ...(erased && { erased, backup, steps }),
      },
      [directory, entries, log],
      sentence,
    );
    if (restored.chain !== null)
      await output.say(
        inOneLine(`The source is ${patternOf(restored.chain)}, whose last file is from ${source.madeAt}.`),
      );
    if (untilTime !== undefined)
      await output.say(`--until means ${untilTime}.${last === 0 ? ' The log had no entry then.' : ''}`);
    if (dropped !== undefined) await output.say(droppedSentence(dropped, last));
    if (!output.isJson) for (const warning of restoreWarnings(restored)) host.printToStderr(warning);
    if (!sameLog) await output.say(membersSentence(restored, node));
    if (erased !== undefined) {
      await output.say(
        `Erased: ${erased.replaced} replaced, ${erased.trimmed} trimmed, ${erased.beyond} beyond the backup.`,
      );
      await output.say(`The backup is from ${backup.node} at ${backup.madeAt}. Any entry after seq ${last} is lost.`);
      await output.say(['To finish:', ...steps].join('\n'));
      return EXIT.done;
    }
    const others = members.length > 0 ? ', and the others with the same LOG_ID and empty folders' : '';
    const next = sameLog
      ? `Start ${node} with LOG_ID=${log}, then the others with empty folders, and force the log: rlog force ${logName}`
      : `This is a new log. Start ${node} with LOG_ID=${log}${others}.`;
    await output.say(next);
    if (logName !== source.logName) await output.say(`Set LOG_NAME=${logName} on all nodes of this copy.`);
    return EXIT.done;
  },
);

/** Says which nodes a new log will have. */
function membersSentence({ members, formerMembers }: Restored, node: string): string {
  if (members.length > 0) return `The log takes its former members ${members.join(', ')}, unless SECONDARIES is set.`;
  const former = formerMembers.length > 0 ? ` (the backup has ${formerMembers.join()})` : '';
  return `${node} acknowledges appends alone, unless SECONDARIES lists other nodes${former}.`;
}

/** Says what the backups have after the restored log, which ends with the seq `last`. */
function droppedSentence({ entries, streams, notices, atLeast }: Dropped, last: number): string {
  const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;
  const what = `${entryCount(entries)} after seq ${last}, in ${counted(streams, 'stream')}`;
  return `The restore drops ${atLeast ? 'at least ' : ''}${what}, with ${counted(notices, 'erasure notice')} among them.`;
}
