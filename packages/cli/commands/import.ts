/**
 * Defines `rlog import`, which appends the entries of an export, or another system's events. An exported
 * entry gets a new seq, epoch and time, and keeps its other fields unless an option changes them.
 *
 * The modules in ../input parse the input into *units*: the entries that are appended together or not at all.
 * ../input/produce.ts appends the units in order.
 */

import { isBookkeeping } from '#protocol/bookkeeping';
import { checkEncoding } from '../command-line/argument';
import { type Context, defineCommand, given } from '../command-line/command';
import { type Batches, mapBatches } from '../input/batches';
import type { Bytes } from '../input/encoding';
import { eventTextsIn } from '../input/event-texts';
import { type Changes, type ExportedEntry, exportedEntryIn } from '../input/exported-entry';
import { type ImportRun, importAdvice } from '../input/import-advice';
import { arraysIn, IMPORT_PROGRAM, type ImportValues, mappingIn } from '../input/import-options';
import { quoted } from '../input/json-members';
import { jsonValuesIn } from '../input/json-values';
import type { InputEntry } from '../input/produce';
import { type InputUnit, type Produced, produce } from '../input/produce';
import { type Mapping, RawEvents } from '../input/raw-event';
import { importedStream, SKIPPED, type StreamOf } from '../input/stream-names';
import { unitsIn, without } from '../input/units';
import { EXIT } from '../io/outcome';
import { entryCount, inOneLine } from '../io/output';
import { bytesFrom, isStandardInput } from '../io/source';

/**
 * The limit on warnings about dropped JSON members, and likewise on those about renamed or skipped streams.
 * Each name is reported once, but the input can contain any number of names.
 */
const NAMES_MAX = 100;

/** The numbers of entries that were left out on request. */
interface LeftOut {
  bookkeeping: number;
  /** The entries of skipped streams. */
  skipped: number;
}

export const IMPORT = defineCommand(IMPORT_PROGRAM, async ({ values, operands: [path = '-'] }, context) => {
  const mapping = mappingIn(values);
  checkEncoding([values['--type'], values['--id-prefix']]);
  // Without `--id-field`, the id of another system's event is a hash of the input.
  const rawIds = mapping?.paths.id === undefined ? 'hash' : 'field';
  const run: ImportRun = {
    args: context.args,
    isPiped: isStandardInput(path),
    ids: mapping === null ? 'export' : rawIds,
  };
  const ended = new AbortController();
  const input = bytesFrom(path, context.host, ended.signal);
  const leftOut: LeftOut = { bookkeeping: 0, skipped: 0 };
  let units = mapping === null ? exportedUnitsIn(input, values, context) : eventsIn(input, mapping, values, context);
  if (values['--skip-stream'] !== null || values['--invalid-streams'] === 'skip')
    units = without(
      units,
      ({ stream }) => stream === SKIPPED,
      () => (leftOut.skipped += 1),
    );
  // `--drop-positions` makes consumers start over, normally by importing their positions as 0. The master
  // accepts a position only with an expected version, which `withConditionalPositions` adds where the input
  // has none. With `--renumber` that version is unknown. The consumers' entries are then omitted, which also
  // makes the consumers start over.
  if (values['--drop-positions'])
    units = values['--renumber']
      ? without(units, isOfConsumer, () => (leftOut.bookkeeping += 1))
      : withConditionalPositions(units);
  const produced = await produce(units, context, {
    options: given({ w: values['--w'] }),
    // With this flag, an entry that the log has stored and then erased counts as repeated. Also, what an
    // export adds to an entry does not count against the master's MAX_BODY_BYTES.
    importing: true,
    advice: (_, error, unit) => importAdvice(error, unit, run),
  }).finally(() => ended.abort());
  if (produced.code === EXIT.done) await report(produced, leftOut, context);
  return produced.code;
});

function report(
  { entries, repeated, last }: Produced,
  { bookkeeping, skipped }: LeftOut,
  { host, output }: Context,
): Promise<void> {
  if (skipped > 0) host.printToStderr(`Omitted ${entryCount(skipped)} of skipped streams.`);
  if (bookkeeping > 0) host.printToStderr(`Omitted ${entryCount(bookkeeping)} of consumers, which start over.`);
  else if (entries + skipped === 0) host.printToStderr('The input has no entries.');
  // The terminal and JSON forms of the result include the number of repeated entries, but the row for a pipe
  // does not.
  if (repeated > 0 && !host.isTerminal && !output.isJson)
    host.printToStderr(`Skipped ${entryCount(repeated)} that the log already had, by id; added ${entries - repeated}.`);
  const counts = `${entries - repeated} new and ${repeated} already in the log, up to entry ${last}.`;
  const sentence = entries === 0 ? 'Nothing was imported.' : counts;
  return output.row(
    { entries, repeated, last, ...(skipped > 0 && { skipped }) },
    [entryCount(entries), `up to ${last}`],
    sentence,
  );
}

/**
 * Returns the function that maps a stream name of the input to the name to store. It warns once about each
 * stream that it renames or skips.
 */
function streamsBy(values: ImportValues, host: Context['host']): StreamOf {
  const reported = new Set<string>();
  return (name, line) => {
    const stream = importedStream(name, values);
    const isKept = stream === name && stream !== SKIPPED;
    if (stream === null || isKept || reported.has(name) || reported.size > NAMES_MAX) return stream;
    reported.add(name);
    const change = `The stream ${inOneLine(quoted([name]))} is ${stream === SKIPPED ? 'skipped' : `renamed to ${stream}`}`;
    host.printToStderr(`${reported.size > NAMES_MAX ? 'Further streams are changed' : change}, first on line ${line}.`);
    return stream;
  };
}

function eventsIn(input: Bytes, mapping: Mapping, values: ImportValues, { host }: Context): Batches<InputUnit> {
  const events = new RawEvents(mapping, streamsBy(values, host));
  const texts = eventTextsIn(input, arraysIn(values));
  return mapBatches(texts, (text): InputUnit => [events.entryOf(text)]);
}

function exportedUnitsIn(input: Bytes, values: ImportValues, context: Context): Batches<InputUnit> {
  const { '--drop-positions': dropPositions, '--drop-unknown': dropUnknown, '--renumber': renumber } = values;
  const changes = { dropPositions, dropUnknown, renumber, streamOf: streamsBy(values, context.host) };
  return unitsIn(entriesIn(input, changes, context), values['--allow-partial']);
}

/**
 * Parses exported entries. It warns if the input begins late or has a gap, and about JSON members that are
 * not stored.
 */
function entriesIn(input: Bytes, changes: Changes, { host }: Context): Batches<ExportedEntry> {
  let isFirst = true;
  let lastSeq = 0;
  let hasGap = false;
  const reported = new Set<string>();
  return mapBatches(jsonValuesIn(input), (value) => {
    const exported = exportedEntryIn(value, changes, isFirst);
    const { seq = 1, part, dropped } = exported;
    if (isFirst && seq > 1)
      host.printToStderr(`The input begins at entry ${seq} of its log; new entries get the next seqs of this log.`);
    if (isFirst && part[0] > 1)
      host.printToStderr(
        `The input begins inside an atomic append, and lacks the first ${part[0] - 1} of its ${part[1]} entries.`,
      );
    if (!isFirst && !hasGap && seq > lastSeq + 1) {
      hasGap = true;
      host.printToStderr(
        `The input lacks entry ${lastSeq + 1}. Later entries get other seqs, and may get other versions.`,
      );
    }
    isFirst = false;
    lastSeq = seq;
    for (const member of dropped) {
      const name = inOneLine(quoted([member]));
      if (reported.has(name) || reported.size > NAMES_MAX) continue;
      reported.add(name);
      const what = reported.size > NAMES_MAX ? 'Further members are' : `The member ${name} is`;
      host.printToStderr(`${what} not stored, first on line ${value.line}.`);
    }
    return exported;
  });
}

/**
 * Prepares the consumers' bookkeeping entries for `rlog import --drop-positions`.
 *
 * ../input/exported-entry.ts has already reset each position to 0. The master accepts a position only
 * together with an expected version. If the input has no versions, they are counted from 0, so the input must
 * then begin at the start of the consumer's stream.
 */
function withConditionalPositions(input: Batches<InputUnit>): Batches<InputUnit> {
  /** The last version of each consumer's stream in the input so far. */
  const versions = new Map<string, number>();
  const importable = (entry: InputEntry): InputEntry => {
    if (entry.stream === undefined || !isOfConsumer(entry)) return entry;
    const expectedVersion = entry.expectedVersion ?? versions.get(entry.stream) ?? 0;
    versions.set(entry.stream, expectedVersion + 1);
    return entry.position === undefined ? entry : { ...entry, expectedVersion };
  };
  return mapBatches(input, ([first, ...others]): InputUnit => [importable(first), ...others.map(importable)]);
}

/** Returns whether the entry is a consumer's position or fence. */
function isOfConsumer(entry: InputEntry): boolean {
  return entry.stream !== undefined && isBookkeeping(entry);
}
