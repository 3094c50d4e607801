/**
 * Defines `rlog export`, which writes the committed entries as NDJSON, for other programs or for
 * `rlog import`.
 */
import type { Entry } from '#client/answers';
import type { RlogClient } from '#client/client';
import { defineProgram, flag } from '#process/cli/program';
import { ALLOW_STALE, confirmedOrStale, holdersOfLog, warnOfUncommitted } from '../backup/freshness';
import { CONFIRM_MS } from '../backup/remote';
import { CONFIRMING_READ } from '../cluster/await-master';
import { type Context, defineCommand } from '../command-line/command';
import { type ReadMode, STALE } from '../command-line/read-mode';
import { SELECTION_OPTIONS, selectionIn, warnOfUnsearched } from '../command-line/selection';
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
      ...SELECTION_OPTIONS,
      '--overwrite': flag('replace FILE if it exists'),
      '--allow-stale': ALLOW_STALE,
    },
    operands: { min: 0, max: 1, rule: 'one file at most' },
    notes: `Writes every entry that was committed before the command began, or fails. FILE appears only when it
is complete; without FILE, or with -, the entries go to standard output. To restore a log with its
seqs and timestamps, use rlog backup.

Examples:
  rlog export log.ndjson && rlog import log.ndjson --url http://other-log:8000
  rlog export clinic-7.ndjson --prefix clinic-7.`,
  }),
  async ({ values, operands: [path = '-'] }, context) => {
    const { '--overwrite': overwrite, '--allow-stale': allowStale } = values;
    const { host } = context;
    const selection = selectionIn(values);
    const copy = async (write: (text: string) => Promise<void>): Promise<void> => {
      const { log, mode } = await sourceOf(allowStale, context);
      const entries = log.read({ ...selection, ...mode });
      for await (const text of linesOf(entries, Object.keys(selection).length === 0, context))
        await write(jsonLines(text));
      await warnOfUnsearched(selection, log, context);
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
 * Returns the client for a linearizable read. If no master with a quorum answers and `allowStale` is set, it
 * returns that of the reachable node with the highest commit, and the mode for a stale read.
 */
async function sourceOf(allowStale: boolean, context: Context): Promise<{ log: RlogClient; mode?: ReadMode }> {
  const { urls, connect, bulkRetryMs } = context;
  const probe = (retryMs: number) =>
    connect(urls, retryMs).call('GET', CONFIRMING_READ, undefined, {
      timeoutMs: retryMs + CONFIRM_MS,
    });
  const isStale = (await confirmedOrStale(probe, allowStale, context)) === null;
  if (!isStale) return { log: connect(urls, bulkRetryMs) };
  const [survivor] = await holdersOfLog(context, isStale);
  warnOfUncommitted(survivor, survivor.commit, context);
  return { log: connect([survivor.url], bulkRetryMs), mode: STALE };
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
