/**
 * Defines `rlog erase`, which blanks entries on all members while the log runs. The master does the
 * selecting.
 */
import { ERASE_TIMEOUT_MS, type EraseOptions, type Erasure, isUnfinishedErasure } from '#client/erase';
import { defineProgram, flag, option, selector, type ValuesOf } from '#process/cli/program';
import { textField } from '#process/setting-fields';
import { idFault } from '#protocol/entry';
import { readListedEntries } from '../backup/erase-list';
import { Waits } from '../cluster/waits';
import { type Context, defineCommand, given, numberField } from '../command-line/command';
import { confirmChange, YES } from '../command-line/consent';
import { checkedField, FILTER_OPTIONS, HEADER_FILTER, SEPARATOR, streamsField } from '../command-line/entry-options';
import { beforeField } from '../command-line/time-option';
import { ErasureProgress } from '../erasure/progress';
import { copiesText, nothingLeftText, previewText, resultText, unfinishedText } from '../erasure/texts';
import { changing } from '../io/interrupt';
import { EXIT, lineOf, WrongUse } from '../io/outcome';
import { entryCount, notify } from '../io/output';

const PROGRAM = defineProgram({
  does: 'Erases the messages and headers of chosen entries, while the log runs.',
  synopsis: [
    'rlog erase --stream NAME | --prefix TEXT | --header NAME=VALUE | --list FILE',
    '           --notice TYPE | --no-notice [options]',
  ],
  options: {
    '--stream': option('NAME', 'the entries of this stream; may be repeated', streamsField, {
      isList: true,
      separator: SEPARATOR,
    }),
    '--prefix': {
      ...FILTER_OPTIONS['--prefix'],
      help: 'the streams whose name begins with this text; may be repeated',
    },
    '--header': HEADER_FILTER,
    '--list': selector(
      'FILE',
      'the entries in this file, one {"seq":7,"id":"a"} per line; - is stdin',
      textField(null),
    ),
    '--before': selector(
      'SEQ|TIME',
      'only the entries below this seq, or older than a time or an age such as 90d',
      beforeField,
    ),
    '--notice': selector('TYPE', 'append an event of this type to each erased stream', checkedField(idFault)),
    '--no-notice': flag('append no such event'),
    '--dry-run': flag('only count the entries, and show some of their streams'),
    '--timeout': option('MS', `how long to wait for the members (${ERASE_TIMEOUT_MS})`, numberField(0, 'ms')),
    '--yes': YES,
  },
  notes: `There is no undo. An erased entry keeps its seq, id, time, type, stream and version. A prefix is plain
text: clinic-7 also matches clinic-70. --stream and --prefix add up, and --header narrows them. Read
models learn of an erasure only by its notice. See docs/operations/erasure.md.

Exit codes: 0 no member has the data; 5 the erasure is committed, but a member has not finished in time.
Repeating the command is safe.

Examples:
  rlog erase --prefix clinic-7. --notice forgotten
  rlog erase --prefix visit. --before 2017-01-01T00:00:00Z --no-notice --yes`,
});

type Values = ValuesOf<typeof PROGRAM>;

export const ERASE = defineCommand(PROGRAM, async ({ values }, context) => {
  const { host, output } = context;
  const request = await requestIn(values, context);
  const counted = await new Waits(context).retried(context.log.erase({ ...request, dryRun: true }));
  const isDryRun = values['--dry-run'];
  const hasWork = counted.entries + counted.trimmed + counted.notices > 0;
  const preview = hasWork ? previewText(counted, request) : nothingLeftText(counted, request);
  await output.say(preview);
  if (counted.warning !== undefined) notify(context, counted.warning);
  if (isDryRun) {
    if (output.isJson) await output.row(counted, []);
    await output.say('This was a dry run: nothing was erased.');
    return EXIT.done;
  }
  if (hasWork && !values['--yes']) {
    const question = `${output.isJson ? `${preview}\n` : ''}Erase ${entryCount(counted.entries)} on all members?`;
    await confirmChange(question, String(counted.entries), context);
  }
  try {
    const erased = await erase(
      { ...request, upTo: counted.upTo, ...given({ timeoutMs: values['--timeout'] }) },
      context,
    );
    if (output.isJson) await output.row(erased, []);
    await output.say(`${resultText(erased)}\n${copiesText(erased.copies)}`);
    if (erased.later > 0 && output.isJson) notify(context, `${entryCount(erased.later)} came after the count`);
    return EXIT.done;
  } catch (error) {
    if (!isUnfinishedErasure(error)) throw error;
    host.printToStderr(lineOf(error, output.isJson));
    await output.say(unfinishedText(error.problem as unknown as Erasure));
    return EXIT.unfinished;
  }
});

/** @throws WrongUse, or RlogError if the list is invalid */
async function requestIn(values: Values, { host }: Context): Promise<EraseOptions> {
  const { '--list': path, '--before': before, '--notice': notice, '--no-notice': hasNoNotice } = values;
  const filter = given({ stream: values['--stream'], prefix: values['--prefix'], headers: values['--header'] });
  const hasFilter = Object.keys(filter).length > 0;
  if (!hasFilter && path === null)
    throw new WrongUse('nothing is selected: add --stream, --prefix, --header or --list');
  if (hasFilter && path !== null) throw new WrongUse('--list does not go with --stream, --prefix or --header');
  if (notice !== null && hasNoNotice) throw new WrongUse('--notice and --no-notice are mutually exclusive');
  if (notice !== null && before !== null)
    throw new WrongUse(
      '--notice does not go with --before, because the streams keep their later entries: use --no-notice',
    );
  if (notice === null && !hasNoNotice && !values['--dry-run'])
    throw new WrongUse(
      'choose --notice TYPE, which gives each erased stream an event for its read models, or --no-notice',
    );
  const list = path === null ? null : await readListedEntries(path, host);
  const user = host.environment.USER ?? host.environment.LOGNAME ?? host.environment.USERNAME ?? '';
  return { ...filter, ...given({ list, before, by: idFault(user) === null ? user : null }), notice: notice ?? false };
}

function erase(request: EraseOptions, context: Context): Promise<Erasure> {
  const log = context.connect(context.urls, context.bulkRetryMs);
  const progress = new ErasureProgress(context);
  const doubt = 'the erasure may be committed, and then goes on by itself. Repeat the command to wait for it.';
  return changing(context.host, doubt, (signal) =>
    new Waits(context).changed(log.erase({ ...request, signal, onProgress: (members) => progress.show(members) })),
  );
}
