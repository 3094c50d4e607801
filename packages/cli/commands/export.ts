/**
 * Defines `rlog export`, which writes the committed entries as NDJSON, for other programs or for
 * `rlog import`.
 */
import type { Entry } from '#client/answers';
import type { ReadOptions } from '#client/read/read';
import { defineProgram, flag, selector } from '#process/cli/program';
import { ALLOW_STALE, confirmedOrStale, holdersOfLog, warnOfUncommitted } from '../backup/freshness';
import { CONFIRM_MS } from '../backup/remote';
import { CONFIRMING_READ } from '../cluster/await-master';
import { type Context, defineCommand, given, numberField } from '../command-line/command';
import { FROM_VERSION, STREAM_FILTER } from '../command-line/entry-options';
import { STALE } from '../command-line/read-mode';
import { startIn } from '../command-line/selection';
import { explained } from '../io/explained';
import { writeNewFile } from '../io/new-file';
import { EXIT } from '../io/outcome';
import { entryCount, jsonLines } from '../io/output';
import { isSink, writeThrough } from '../io/sink';

/** Output is buffered until it has at least this many characters. */
const WRITE_LENGTH = 256 * 1024;

export const EXPORT = defineCommand(
  defineProgram({
    does: 'Writes the committed entries as NDJSON.',
    synopsis: ['rlog export [FILE] [options]'],
    options: {
      '--from': selector('SEQ', 'start at this entry', numberField(1)),
      '--from-version': FROM_VERSION,
      '--stream': STREAM_FILTER,
      '--overwrite': flag('replace FILE if it exists'),
      '--allow-stale': ALLOW_STALE,
    },
    operands: { min: 0, max: 1, rule: 'one file at most' },
    notes: `Writes every entry that was committed before the command began, or fails. FILE appears only when it
is complete; without FILE, or with -, the entries go to standard output. To restore a log with its
seqs and timestamps, use rlog backup.

Example:
  rlog export log.ndjson && rlog import log.ndjson --url http://other-log:8000`,
  }),
  async ({ values, operands: [path = '-'] }, context) => {
    const { '--from': from, '--stream': stream, '--overwrite': overwrite, '--allow-stale': allowStale } = values;
    const { host } = context;
    const selection = { ...startIn(values), ...given({ stream }) };
    const copy = async (write: (text: string) => Promise<void>): Promise<void> => {
      const entries = await entriesFrom(selection, allowStale, context);
      for await (const text of linesOf(entries, from === null && stream === null, context))
        await write(jsonLines(text));
    };
    // A *sink* is standard output, a path such as `/dev/fd/3`, a pipe or a device. It is written directly.
    const written = (await isSink(path))
      ? writeThrough({ path, overwrite }, host, copy)
      : writeNewFile({ path, overwrite }, ({ file }) => copy((text) => file.writeFile(text)));
    await explained(path, written);
    return EXIT.done;
  },
);

/**
 * Starts a linearizable read of the selection. If no master with a quorum answers and `allowStale` is set, it
 * reads from the reachable node with the highest commit instead.
 */
async function entriesFrom(
  selection: Pick<ReadOptions, 'from' | 'fromVersion' | 'stream'>,
  allowStale: boolean,
  context: Context,
): Promise<AsyncIterable<Entry>> {
  const { urls, connect, bulkRetryMs } = context;
  const probe = (retryMs: number) =>
    connect(urls, retryMs).call('GET', CONFIRMING_READ, undefined, {
      timeoutMs: retryMs + CONFIRM_MS,
    });
  const isStale = (await confirmedOrStale(probe, allowStale, context)) === null;
  if (!isStale) return connect(urls, bulkRetryMs).read(selection);
  const [survivor] = await holdersOfLog(context, isStale);
  warnOfUncommitted(survivor, survivor.commit, context);
  return connect([survivor.url], bulkRetryMs).read({ ...selection, ...STALE });
}

/** Serialises the entries as NDJSON, and yields the text in chunks of whole lines. */
async function* linesOf(entries: AsyncIterable<Entry>, isWholeLog: boolean, { host }: Context): AsyncGenerator<string> {
  let text = '';
  let count = 0;
  for await (const entry of entries) {
    if (isWholeLog && count === 0 && entry.seq > 1)
      host.printToStderr(`The log was trimmed: the export begins with entry ${entry.seq}.`);
    count += 1;
    text += `${JSON.stringify(entry)}\n`;
    if (text.length < WRITE_LENGTH) continue;
    yield text;
    text = '';
    host.progress(`${entryCount(count)} exported`);
  }
  if (text !== '') yield text;
}
