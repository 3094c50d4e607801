/** Defines the commands that print entries: `rlog list`, `rlog get` and `rlog tail`. */

import type { Entry } from '#client/answers';
import { defineProgram, flag, option } from '#process/cli/program';
import { wholeNumberField } from '#process/setting-fields';
import { isErased } from '#protocol/entry';
import { writerOf } from '#protocol/writer';
import { type Context, defineCommand, given, type Local, numberField } from '../command-line/command';
import { entryIn, IDENTITY } from '../command-line/entry-ref';
import { doubtOf, isLinearizable, modeIn, READ_OPTIONS, readyMode, STALE } from '../command-line/read-mode';
import {
  SELECTION_OPTIONS,
  type Selection,
  selectionIn,
  startOfLast,
  warnOfUnsearched,
} from '../command-line/selection';
import { EXIT, WrongUse } from '../io/outcome';
import { inOneLine, notify } from '../io/output';

/** The default number of entries for `rlog tail`, which is also the default of Unix `tail`. */
const LAST = 10;
/** `rlog tail -f` retries for this long, so that it survives the restart of a node. */
const TAIL_RETRY_MS = 60_000;

export const LIST = defineCommand(
  defineProgram({
    does: 'Lists the entries of the log, of one stream or of a filter.',
    synopsis: ['rlog list [options]'],
    options: {
      ...SELECTION_OPTIONS,
      '--limit': option('N', 'maximum number of entries', numberField(1)),
      '--reverse': { ...flag('newest first; --from is then the highest seq'), short: 'r' },
      ...READ_OPTIONS,
    },
    notes: `A terminal shows seq, [stream#version type by writer] and message. A pipe gets tab-separated seq and
message, then stream, version, type, "erased" and writer for entries that have any. --json prints
every field.

Examples:
  rlog list --from 100 --limit 10
  rlog list --from-time 2h
  rlog list --stream account-7 --reverse --limit 5
  rlog list --prefix order- --type paid --type refunded
  rlog list --header customer=c-7
  rlog list --header rlog-writer=shipping
  rlog list --uncommitted --url http://127.0.0.1:8001
  rlog list --json > log.ndjson`,
  }),
  async ({ values }, context) => {
    const { '--limit': limit } = values;
    const order = values['--reverse'] ? ('desc' as const) : null;
    const asked = selectionIn(values);
    if (order !== null && asked.fromTime !== undefined)
      throw new WrongUse('--reverse and --from-time are mutually exclusive');
    const selection = { ...asked, ...(await readyMode(values, context)) };
    const count = await print(context.log.read({ ...given({ limit, order }), ...selection }), context);
    // With --reverse, `from` is the upper bound. Such a read has reached the start of the log unless the
    // limit has stopped it.
    const { from: _, ...unbounded } = selection;
    if (order === null) await explainGaps(selection, count, context);
    else if (count !== limit) await explainGaps(unbounded, count, context);
    return EXIT.done;
  },
);

export const GET = defineCommand(
  defineProgram({
    does: 'Shows the message of one entry.',
    synopsis: ['rlog get SEQ [options]'],
    options: { ...IDENTITY, ...READ_OPTIONS },
    operands: { min: 1, max: 1, rule: 'the seq of an entry is needed' },
    notes: 'Exit code 1: there is no such entry, or the read was not confirmed.\n\nExample:\n  rlog get 7 --json',
  }),
  async ({ values, operands }, context) => {
    const { host, log, output } = context;
    const { seq, entry: wanted } = entryIn(operands[0] ?? '', values);
    // An epoch or an id names one entry for good, so any node can show it.
    const mode = typeof wanted === 'object' ? modeIn(values) : await readyMode(values, context);
    const entry = await log.get(wanted, mode);
    if (entry === null) {
      host.printToStderr(`rlog: there is no entry ${seq}${doubtOf(mode)}`);
      return EXIT.refused;
    }
    if (isErased(entry) && !output.isJson) host.printToStderr(`rlog: entry ${seq} was erased`);
    const text = host.isTerminal ? inOneLine(withBackslashesEscaped(entry.message)) : entry.message;
    await host.write(output.isJson ? output.rowText(entry, []) : `${text}\n`);
    return EXIT.done;
  },
);

export const TAIL = defineCommand(
  defineProgram({
    does: 'Shows the last entries, and follows the log with -f.',
    synopsis: ['rlog tail [-f] [options]'],
    options: {
      '--follow': { ...flag('follow the log; fails over between nodes without gaps or duplicates'), short: 'f' },
      '--lines': option(
        'N',
        `number of entries to show, unless a start is given (${LAST})`,
        wholeNumberField({ min: 0, max: 1e9, fallback: LAST }),
        {
          short: 'n',
        },
      ),
      ...SELECTION_OPTIONS,
      ...READ_OPTIONS,
    },
    notes: `-f follows any node, and is never linearizable. With --uncommitted, a failover can truncate entries that
were shown. Standard error then names the first truncated seq, and the new entries follow. With
--json, standard output gets a line like {"type":"reset","from":5}.

Examples:
  rlog tail -f
  rlog tail -f --stream account-7
  rlog tail -f --prefix order- -n 100
  rlog tail -f --from 1 --json`,
  }),
  async ({ values }, context) => {
    const { '--follow': follows, '--lines': lines } = values;
    const asked = selectionIn(values);
    if (follows && values['--linearizable']) throw new WrongUse('--follow and --linearizable are mutually exclusive');
    const selection = { ...asked, ...(follows ? { ...STALE, ...modeIn(values) } : await readyMode(values, context)) };
    const hasStart = (asked.from ?? asked.fromVersion ?? asked.fromTime) !== undefined;
    const started = hasStart ? selection : { ...selection, from: await startOfLast(lines, selection, context.log) };
    if (follows) await follow(started, context);
    else if (hasStart || lines > 0) {
      const count = await print(context.log.read(started), context);
      if (count < lines) await explainGaps(selection, count, context);
    }
    return EXIT.done;
  },
);

/** Prints the selected entries and all later ones, until standard output is closed. */
async function follow({ linearizable: _, ...selection }: Selection, context: Context): Promise<void> {
  const { host, output, urls, connect } = context;
  for await (const event of connect(urls, TAIL_RETRY_MS).tail({ ...selection, signal: host.signal })) {
    if (event.type === 'entry') await output.row(event.entry, cellsOf(event.entry, host.isTerminal));
    if (event.type !== 'reset') continue;
    if (output.isJson) await output.row(event, []);
    else host.printToStderr(`rlog: the entries from ${event.from} on were truncated (${event.reason})`);
  }
}

/**
 * Returns the columns of an entry's row. A terminal gets the labels before the message. In a pipe, the
 * message is always the second column.
 */
function cellsOf(entry: Entry, isTerminal: boolean): (string | number)[] {
  const { seq, stream, version, type } = entry;
  const message = withBackslashesEscaped(entry.message);
  const erasedMark = isErased(entry) ? 'erased' : '';
  const writer = writerOf(entry);
  if (stream === undefined && type === undefined && writer === undefined && erasedMark === '') return [seq, message];
  // In a pipe, the "erased" column stays empty if necessary, so that the writer's column does not move.
  const lastColumns = writer === undefined ? [erasedMark].filter(Boolean) : [erasedMark, writer];
  if (!isTerminal) return [seq, message, stream ?? '', version ?? '', type ?? '', ...lastColumns];
  const labels = [stream && `${stream}#${version}`, type, erasedMark, writer && `by ${writer}`].filter(Boolean);
  return [seq, `[${labels.join(' ')}]`, message];
}

/**
 * Doubles backslashes. Control characters are printed as escapes such as `\n`, which would otherwise look
 * like the same two characters in a message.
 */
function withBackslashesEscaped(message: string): string {
  return message.replaceAll('\\', '\\\\');
}

/**
 * Tells the user why a read may have shown fewer entries than expected: the stream does not exist, or entries
 * were trimmed.
 */
async function explainGaps(selection: Selection, count: number, context: Context): Promise<void> {
  const { host, log } = context;
  const { stream, linearizable, committed } = selection;
  if (host.signal.aborted) return;
  if (stream !== undefined) {
    if (count > 0) return;
    const { version, firstVersion } = await log.streamInfo(stream, { linearizable, committed });
    if (version === 0)
      notify(
        context,
        `there is no stream "${stream}"${doubtOf(selection)}; rlog streams${isLinearizable(selection) ? '' : ' --allow-stale'} lists those that exist`,
      );
    else if (firstVersion > version) notify(context, `all entries of the stream "${stream}" were trimmed`);
  }
  await warnOfUnsearched(selection, log, context);
}

/** Prints the entries until they end or standard output is closed, and returns their number. */
async function print(entries: AsyncIterable<Entry>, { host, output }: Local): Promise<number> {
  let count = 0;
  for await (const entry of entries) {
    await output.row(entry, cellsOf(entry, host.isTerminal));
    count += 1;
    if (host.signal.aborted) break;
  }
  return count;
}
