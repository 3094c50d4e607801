/** `rlog import`: appends exported entries. Each keeps its id and message, and gets a new seq and time. */
import { createReadStream } from 'node:fs';
import { defineProgram } from '#process/cli/program';
import { contentOf, type EntryContent, fieldFaults } from '#protocol/entry';
import { fileFailure } from '../backup/explained';
import { CONCERN, type Context, defineCommand, given } from '../command';
import { jsonValuesIn } from '../input/json-values';
import { InputError, type Line } from '../input/lines';
import { EXIT } from '../outcome';
import { type InputEntry, produce } from '../produce';

export const IMPORT = defineCommand(
  defineProgram({
    does: 'Appends exported entries in order, keeping their ids.',
    synopsis: ['rlog import [FILE] [options]'],
    options: { '--w': CONCERN['--w'] },
    operands: { min: 0, max: 1, rule: 'one file at most' },
    notes: `Reads NDJSON or a JSON array; from standard input without FILE, or with -. Each entry needs the
strings "id" and "message"; other fields are ignored. The first bad entry stops the import. Entries
are deduplicated by id, so running an interrupted import again completes it.

Example:
  rlog import log.ndjson --w majority`,
  }),
  async ({ values, operands: [path = '-'] }, context) => {
    const { code, entries, repeated, last } = await produce(entriesIn(path, context), context, {
      options: given({ w: values['--w'] }),
      advice: () => 'Running the import again is safe: it skips the entries that are stored.',
    });
    if (code !== EXIT.done) return code;
    const sentence = `${entries - repeated} new and ${repeated} already in the log, up to entry ${last}.`;
    await context.output.row({ entries, repeated, last }, [`${entries} entries`, `up to ${last}`], sentence);
    return code;
  },
);

async function* entriesIn(path: string, { host }: Context): AsyncGenerator<InputEntry> {
  let isFirst = true;
  try {
    for await (const value of jsonValuesIn(path === '-' ? host.input() : createReadStream(path))) {
      const fields = objectIn(value);
      const { seq } = fields;
      const { line } = value;
      if (isFirst && typeof seq === 'number' && seq > 1)
        host.complain(`The input begins at entry ${seq} of its log; new entries get the next seqs of this log.`);
      isFirst = false;
      yield entryIn(fields, line);
    }
  } catch (error) {
    throw fileFailure(path, error);
  }
}

type Fields = Readonly<Record<string, unknown>>;

function objectIn({ text, line }: Line): Fields {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    throw new InputError(line, `is not valid JSON: ${(error as Error).message}`);
  }
  if (typeOf(value) === 'an object') return value as Fields;
  throw new InputError(line, `is ${typeOf(value)}, not an object with "id" and "message"`);
}

function entryIn(fields: object, line: number): InputEntry {
  const faults = fieldFaults(fields).map(({ path, message }) => `"${path}" ${message}`);
  const entry = fields as EntryContent & { readonly id?: string };
  if (entry.id !== undefined && faults.length === 0) return { line, id: entry.id, ...contentOf(entry) };
  if (entry.id === undefined) faults.push('"id" must be given');
  const hint = 'to store each line as a message, use rlog append < FILE';
  throw new InputError(line, `is not an exported entry: ${faults.join(', ')}; ${hint}`);
}

function typeOf(value: unknown): string {
  if (value === null) return 'null';
  if (Array.isArray(value)) return 'an array';
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`;
}
