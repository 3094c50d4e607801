/** Defines the options and the help of `rlog import`, and decides whether the input is an export. */
import { defineProgram, flag, selector, type ValuesOf } from '#process/cli/program';
import { textField } from '#process/setting-fields';
import { idFault } from '#protocol/entry';
import { CONCERN, given, numberField } from '../command-line/command';
import { FIELD_OPTIONS } from '../command-line/entry-options';
import { WrongUse } from '../io/outcome';
import type { Arrays } from './event-texts';
import { FIRST_TIME_HEADER } from './first-time';
import { EXPORT_FLAGS } from './import-advice';
import { HASHED_ID_LENGTH, type Mapping } from './raw-event';
import { STREAM_OPTIONS } from './stream-names';

export const IMPORT_PROGRAM = defineProgram({
  does: "Appends an export, or another system's JSON events, in order.",
  synopsis: [
    'rlog import [FILE] [options]',
    'rlog import [FILE] --raw [--stream-field F] [--type-field F] [--id-field F]',
  ],
  options: {
    '--w': CONCERN['--w'],
    '--raw': flag('store each array element or line as a message, byte for byte;\nthe three -field options imply it'),
    '--keep-arrays': flag('with --raw: store each top-level array as one event, not as a list of events'),
    '--split-arrays': flag('with --raw: store the elements of each top-level array, also beside other values'),
    '--stream-field': selector('FIELD', "take each event's stream from this field", textField(null)),
    '--type-field': selector('FIELD', "take each event's type from this field", textField(null)),
    '--id-field': selector('FIELD', "take each event's unique id from this field", textField(null)),
    '--stream': {
      ...FIELD_OPTIONS['--stream'],
      help: 'with --raw: the stream of the events that have no stream field',
    },
    '--type': { ...FIELD_OPTIONS['--type'], help: 'with --raw: the type of the events that have no type field' },
    '--id-prefix': selector('TEXT', 'with --raw: begin each id with this text, to keep sources apart', textField(null)),
    '--resume': flag('with --raw: the events that the log already has are from this same file; add the rest'),
    ...STREAM_OPTIONS,
    '--drop-unknown': flag('omit the members that an entry cannot keep, and name them'),
    '--drop-positions': flag(
      'set the positions of consumers to 0, so that they start over; with --renumber,\nomit their entries',
    ),
    '--restored-to': selector(
      'SEQ',
      "the log is the input's log, restored up to SEQ: move the positions of\nconsumers to the new seqs",
      numberField(0),
    ),
    '--renumber': flag('give entries the next version of their stream, even if it differs from the input'),
    '--allow-partial': flag('accept atomic appends of which the input has only some entries'),
  },
  operands: { min: 0, max: 1, rule: 'one file at most' },
  notes: `Reads NDJSON, indented or concatenated objects, or JSON arrays; from standard input without FILE,
or with -.

In an export, each entry needs the strings "id" and "message". Stream, version, type and headers are
kept, and atomic appends ("part") stay atomic. Seqs and timestamps are new; the first timestamp goes
into the header ${FIRST_TIME_HEADER}.

With --raw, a FIELD is a name or a dotted path, and holds a string or a number. Without --id-field,
an event's id is a hash of the input up to that event. An input with an array beside other top-level
values needs --keep-arrays or --split-arrays.

The import stops at the first entry that is bad or cannot be stored unchanged. Entries are
deduplicated by id, so running an interrupted import again completes it. With hashed ids that needs
--resume, because another file could begin with the same events. Such a file needs its own --id-prefix.

Examples:
  rlog import log.ndjson --w majority
  rlog import events.json --stream-field streamId --type-field type --id-field metadata.id`,
});

export type ImportValues = ValuesOf<typeof IMPORT_PROGRAM>;

/**
 * Returns how the events of another system are mapped to entries, or null if the input is an export.
 * @throws WrongUse
 */
export function mappingIn(values: ImportValues): Mapping | null {
  // jq and JSONPath begin a path with "." and "$.".
  const pathOf = (field: 'stream' | 'type' | 'id') => values[`--${field}-field`]?.replace(/^\$?\./, '') ?? null;
  const paths = given({ stream: pathOf('stream'), type: pathOf('type'), id: pathOf('id') });
  const fixed = given({ stream: values['--stream'], type: values['--type'] });
  const idPrefix = values['--id-prefix'] ?? '';
  const movesPositions = values['--restored-to'] !== null;
  if (movesPositions && values['--drop-positions'])
    throw new WrongUse('--restored-to and --drop-positions exclude each other');
  if (!values['--raw'] && Object.keys(paths).length === 0) {
    const rawOnly = (['--stream', '--type', '--id-prefix', '--keep-arrays', '--split-arrays'] as const).find(
      (name) => values[name],
    );
    if (rawOnly !== undefined) throw new WrongUse(`${rawOnly} needs --raw: an export keeps its own fields`);
    return null;
  }
  const exportOnly = movesPositions ? '--restored-to' : EXPORT_FLAGS.find((name) => values[name]);
  if (exportOnly !== undefined)
    throw new WrongUse(`${exportOnly} is for exports, not for --raw and the options that imply it`);
  const streamOption = (Object.keys(STREAM_OPTIONS) as (keyof typeof STREAM_OPTIONS)[]).find(
    (name) => values[name] !== null,
  );
  if (streamOption !== undefined && paths.stream === undefined)
    throw new WrongUse(`with --raw, ${streamOption} needs --stream-field`);
  const shortestSuffixLength = paths.id === undefined ? HASHED_ID_LENGTH : 1;
  const sampleId = idPrefix + 'x'.repeat(shortestSuffixLength);
  const fault = idFault(sampleId);
  if (fault !== null) throw new WrongUse(`an id with this --id-prefix ${fault}`);
  return { paths, fixed, idPrefix, resumes: values['--resume'] };
}

/**
 * Returns what the options declare top-level arrays to be.
 * @throws WrongUse
 */
export function arraysIn({ '--keep-arrays': keeps, '--split-arrays': splits }: ImportValues): Arrays {
  if (keeps && splits) throw new WrongUse('--keep-arrays and --split-arrays exclude each other');
  if (keeps) return 'rows';
  return splits ? 'lists' : null;
}
