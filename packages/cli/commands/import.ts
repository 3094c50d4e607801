/**
 * Defines `rlog import`, which appends the entries of an export, or another system's events. An exported
 * entry gets a new seq, epoch and time, and keeps its other fields unless an option changes them. Its first
 * time goes into a header.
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
import { FIRST_TIME_HEADER, FirstTimes } from '../input/first-time';
import { type ImportRun, importAdvice } from '../input/import-advice';
import { arraysIn, IMPORT_PROGRAM, type ImportValues, mappingIn } from '../input/import-options';
import { type Deviations, reportImport } from '../input/import-report';
import { quoted } from '../input/json-members';
import { jsonValuesIn } from '../input/json-values';
import { MovedPositions } from '../input/moved-positions';
import { type InputEntry, type InputUnit, type Job, type Produced, produce } from '../input/produce';
import { type Mapping, RawEvents } from '../input/raw-event';
import { SharedBeginning } from '../input/shared-beginning';
import { importedStream, SKIPPED, type StreamOf, UnusedOptions } from '../input/stream-names';
import { unitsIn, without } from '../input/units';
import { EXIT } from '../io/outcome';
import { inOneLine } from '../io/output';
import { bytesFrom, isStandardInput } from '../io/source';

/**
 * The limit on warnings about dropped JSON members, and likewise on those about renamed or skipped streams.
 * Each name is reported once, but the input can contain any number of names.
 */
const NAMES_MAX = 100;

export const IMPORT = defineCommand(IMPORT_PROGRAM, async ({ values, operands: [path = '-'] }, context) => {
  const mapping = mappingIn(values);
  checkEncoding([values['--type'], values['--id-prefix']]);
  // Without `--id-field`, the id of another system's event is a hash of the input.
  const rawIds = mapping?.paths.id === undefined ? 'hash' : 'field';
  const run: Omit<ImportRun, 'needsResume'> = {
    args: context.args,
    isPiped: isStandardInput(path),
    ids: mapping === null ? 'export' : rawIds,
  };
  const ended = new AbortController();
  const input = bytesFrom(path, context.host, ended.signal);
  const leftOut = { bookkeeping: 0, skipped: 0 };
  const unused = new UnusedOptions(values);
  const reading: Reading = { input, values, streamOf: streamsBy(values, unused, context.host), signal: ended.signal };
  const raw = mapping === null ? null : eventsIn(mapping, reading, context);
  const restoredTo = values['--restored-to'];
  const positions = restoredTo === null ? null : new MovedPositions(context.log, restoredTo);
  let units = raw?.units ?? exportedUnitsIn(reading, positions, context);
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
  if (positions !== null) units = positions.checked(without(units, isOfConsumer, () => undefined));
  const times = new FirstTimes(context, ended.signal);
  const job: Job = {
    options: given({ w: values['--w'] }),
    // With this flag, an entry that the log has stored and then erased counts as repeated. Also, what an
    // export adds to an entry does not count against the master's MAX_BODY_BYTES.
    importing: true,
    advice: (_, error, unit) =>
      importAdvice(error, unit, { ...run, needsResume: run.ids === 'hash' && raw?.beginning.isOwn === true }),
  };
  const append = (each: Batches<InputUnit>) => produce(raw === null ? times.fitted(each) : each, context, job);
  const produced = await append(units)
    .then((kept) => (positions === null ? kept : withPositions(kept, positions, append)))
    .finally(() => ended.abort());
  if (produced.code !== EXIT.done) return produced.code;
  const deviations: Deviations = {
    ...leftOut,
    movedPositions: positions?.count ?? 0,
    withoutTime: times.omitted,
    streamFallbacks: raw?.events.fallbacks.stream ?? 0,
    typeFallbacks: raw?.events.fallbacks.type ?? 0,
    unusedOptions: unused.all,
  };
  await reportImport(produced, deviations, context);
  return EXIT.done;
});

/** Appends the moved positions if all other entries are stored, and returns the counts of both. */
async function withPositions(
  kept: Produced,
  positions: MovedPositions,
  append: (units: Batches<InputUnit>) => Promise<Produced>,
): Promise<Produced> {
  if (kept.code !== EXIT.done) return kept;
  const { code, entries, repeated, last } = await append(positions.checked(positions.entries(kept.last)));
  return { code, entries: kept.entries + entries, repeated: kept.repeated + repeated, last: Math.max(kept.last, last) };
}

/**
 * Returns the function that maps a stream name of the input to the name to store. It warns once about each
 * stream that it renames or skips.
 */
function streamsBy(values: ImportValues, unused: UnusedOptions, host: Context['host']): StreamOf {
  const reported = new Set<string>();
  return (name, line) => {
    unused.see(name);
    const stream = importedStream(name, values);
    const isKept = stream === name && stream !== SKIPPED;
    if (stream === null || isKept || reported.has(name) || reported.size > NAMES_MAX) return stream;
    reported.add(name);
    const change = `The stream ${inOneLine(quoted([name]))} is ${stream === SKIPPED ? 'skipped' : `renamed to ${stream}`}`;
    host.printToStderr(`${reported.size > NAMES_MAX ? 'Further streams are changed' : change}, first on line ${line}.`);
    return stream;
  };
}

interface Reading {
  readonly input: Bytes;
  readonly values: ImportValues;
  readonly streamOf: StreamOf;
  /** Aborts when the import has ended. */
  readonly signal: AbortSignal;
}

/** Returns the units of another system's events, and the stages that the report and the advice consult. */
function eventsIn(
  mapping: Mapping,
  { input, values, streamOf, signal }: Reading,
  context: Context,
): { readonly units: Batches<InputUnit>; readonly events: RawEvents; readonly beginning: SharedBeginning } {
  const events = new RawEvents(mapping, streamOf);
  const beginning = new SharedBeginning(mapping, context, signal);
  const entries = mapBatches(eventTextsIn(input, arraysIn(values)), (text) => events.entryOf(text));
  const checked = mapping.paths.id === undefined ? beginning.checked(entries) : entries;
  return { units: mapBatches(checked, (entry): InputUnit => [entry]), events, beginning };
}

function exportedUnitsIn(
  { input, values, streamOf }: Reading,
  positions: MovedPositions | null,
  context: Context,
): Batches<InputUnit> {
  const { '--drop-unknown': dropUnknown, '--renumber': renumber } = values;
  const changes = { dropPositions: values['--drop-positions'] || positions !== null, dropUnknown, renumber, streamOf };
  return unitsIn(entriesIn(input, changes, positions, context), values['--allow-partial']);
}

/**
 * Parses exported entries. It warns if the input begins late or has a gap, and about JSON members that are
 * not stored.
 */
function entriesIn(
  input: Bytes,
  changes: Changes,
  positions: MovedPositions | null,
  { host }: Context,
): Batches<ExportedEntry> {
  let isFirst = true;
  let lastSeq = 0;
  let hasGap = false;
  let hasForeignTime = false;
  const reported = new Set<string>();
  return mapBatches(jsonValuesIn(input), (value) => {
    const exported = exportedEntryIn(value, changes, isFirst);
    positions?.see(exported);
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
    if (exported.hasForeignTime && !hasForeignTime) {
      hasForeignTime = true;
      host.printToStderr(`The member "ts" goes into the header ${FIRST_TIME_HEADER}, first on line ${value.line}.`);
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
