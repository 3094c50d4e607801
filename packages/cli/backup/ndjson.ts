/**
 * `rlog export`, `rlog import`: the entries as lines of JSON, for other programs and other logs. An entry
 * that is imported keeps its id and message, and gets a seq and a time of its own.
 */
import { createReadStream } from 'node:fs';
import { RefusedError, RlogError } from '#client/errors';
import { defineProgram, flag, option } from '#process/cli/program';
import { CONCERN, type Context, defineCommand, given, numberField } from '../command';
import { linesIn } from '../lines';
import { EXIT } from '../outcome';
import { Waits } from '../waits';
import { explained } from './explained';
import { type Unfinished, writeNewFile } from './new-file';

/** Lines in one request, and their characters: below the limits that nodes have unless told otherwise. */
const LINES_MAX = 1_000;
const LENGTH_MAX = 4 * 2 ** 20;
/** Characters of a file that are written at once. */
const WRITE_LENGTH = 256 * 1024;

export const EXPORT = defineCommand(
  defineProgram({
    does: 'Writes the committed entries as lines of JSON.',
    synopsis: ['rlog export [FILE] [options]'],
    options: {
      '--from': option('SEQ', 'begin with this entry', numberField(1)),
      '--overwrite': flag('replace FILE when it exists'),
    },
    operands: { min: 0, max: 1, rule: 'one file at most' },
    notes: `To standard output without FILE. A FILE gets its name once it is complete.
To restore a log with its seqs and times, use rlog backup.

Example:
  rlog export log.ndjson && rlog import log.ndjson --url http://other-log:8000`,
  }),
  async ({ values, operands: [path] }, context) => {
    const { '--from': from, '--overwrite': overwrite } = values;
    const lines = linesOfLog(from, context);
    if (path === undefined) for await (const text of lines) await context.host.write(text);
    else
      await explained(
        path,
        writeNewFile({ path, overwrite }, (unfinished) => writeAll(lines, unfinished)),
      );
    return EXIT.done;
  },
);

async function* linesOfLog(from: number | null, { log, host }: Context): AsyncGenerator<string> {
  let text = '';
  let first: number | null = null;
  for await (const entry of log.read({ ...given({ from }), committed: true })) {
    first ??= entry.seq;
    if (from === null && entry.seq === first && first > 1)
      host.complain(`The log was trimmed: the export begins with entry ${first}.`);
    text += `${JSON.stringify(entry)}\n`;
    if (text.length < WRITE_LENGTH) continue;
    yield text;
    text = '';
  }
  if (text !== '') yield text;
}

async function writeAll(texts: AsyncIterable<string>, { file }: Unfinished): Promise<void> {
  for await (const text of texts) await file.writeFile(text);
}

interface Line {
  readonly id: string;
  readonly message: string;
}

export const IMPORT = defineCommand(
  defineProgram({
    does: 'Appends entries from lines of JSON, with their ids.',
    synopsis: ['rlog import [FILE] [options]'],
    options: { '--w': CONCERN['--w'] },
    operands: { min: 0, max: 1, rule: 'one file at most' },
    notes: `From standard input without FILE. Each line has an "id" and a "message"; other members are ignored. The
order stays. An entry whose id is in the log is not appended again, so an import that was interrupted is
repeated to finish it.

Example:
  rlog import log.ndjson --w majority`,
  }),
  async ({ values, operands: [path] }, context) => {
    const lines = path === undefined ? context.host.lines() : linesIn(createReadStream(path));
    const options = given({ w: values['--w'] });
    const waits = new Waits(context);
    let done = 0;
    let last = 0;
    const onFirst = (seq: number) => {
      if (seq > 1)
        context.host.complain(
          `The lines begin with entry ${seq} of their log; what is new here gets the next seqs of this log.`,
        );
    };
    for await (const batch of explainedEach(path ?? 'standard input', batchesOf(lines, onFirst))) {
      last = Math.max(
        last,
        await waits.explained(appendInOrder(batch, options, context)).catch((error: unknown) => {
          context.host.progress(null);
          if (error instanceof RlogError)
            context.host.complain(`The first ${done} entries are in the log. To go on, repeat the import.`);
          throw error;
        }),
      );
      done += batch.length;
      context.host.progress(`${done} entries`);
    }
    context.host.progress(null);
    await context.output.row({ entries: done, last }, [`${done} entries`, `up to ${last}`]);
    return EXIT.done;
  },
);

/** @param onFirst is called with the seq that the first line names, if it does */
async function* batchesOf(
  lines: AsyncIterable<string>,
  onFirst: (seq: number) => void,
): AsyncGenerator<readonly Line[]> {
  let [batch, length, at, isFirst]: [Line[], number, number, boolean] = [[], 0, 0, true];
  for await (const text of lines) {
    at += 1;
    if (text.trim() === '') continue;
    const { seq, ...line } = lineOf(text, at);
    if (isFirst && typeof seq === 'number') onFirst(seq);
    isFirst = false;
    batch.push(line);
    length += text.length;
    if (batch.length < LINES_MAX && length < LENGTH_MAX) continue;
    yield batch;
    [batch, length] = [[], 0];
  }
  if (batch.length > 0) yield batch;
}

function lineOf(text: string, at: number): Line & { readonly seq: unknown } {
  const { id, message, seq } = Object(parsed(text)) as Partial<Line> & { readonly seq?: unknown };
  if (typeof id !== 'string' || typeof message !== 'string')
    throw new RlogError(`line ${at} is no entry: it must be JSON with "id" and "message"`, false);
  return { id, message, seq };
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

/** Rejects with an `RlogError` where the file cannot be read. */
async function* explainedEach<Each>(path: string, batches: AsyncGenerator<Each>): AsyncGenerator<Each> {
  for (;;) {
    const { done, value } = await explained(path, batches.next());
    if (done) return;
    yield value;
  }
}

/** All lines or none; where an earlier import has stored some of them, the others. Resolves with the last seq. */
async function appendInOrder(
  batch: readonly Line[],
  options: Parameters<Context['log']['appendMany']>[1],
  { log }: Context,
): Promise<number> {
  try {
    return (await log.appendMany(batch, options)).last;
  } catch (error) {
    if (!(error instanceof RefusedError) || error.kind !== 'ids-known') throw error;
    const known = new Set(error.problem.lines as readonly number[]);
    const others = batch.filter((_, at) => !known.has(at + 1));
    return (await log.appendMany(others, options)).last;
  }
}
