/** Validates one value of an export, and turns it into the entry that `rlog import` appends. */
import { JsonLimitError, jsonFault, parseBoundedJson } from '#protocol/bounded-json';
import { type Entry, type EveryField, fieldFaults, type NewEntry, type Part } from '#protocol/entry';
import { isNotice } from '#protocol/erasure';
import { STREAM_NAME_RULE } from '#protocol/stream';
import { withFirstTime } from './first-time';
import { InputError, type Remedy } from './input-error';
import { kindOf, quoted } from './json-members';
import type { Line } from './lines';
import { duplicateIn, type Fields, isCondition, isOrdinal, logTimeIn, partialStampIn, unknownIn } from './lost-members';
import type { InputEntry } from './produce';
import { SKIPPED, STREAM_REMEDY, type StreamOf } from './stream-names';

/**
 * An entry to append. `seq` and `part` come from the exported log: `part` is `[number, count]`, the entry's
 * place in its atomic append.
 */
export interface ExportedEntry {
  readonly entry: InputEntry;
  readonly seq: number | undefined;
  readonly part: Part;
  /** The exported position, not validated, or undefined if there is none. `entry` has 0 in its place. */
  readonly position: unknown;
  /**
   * The names of the input's members that are not stored. `seq` and `epoch` are not listed if they come
   * together with `ts`, as in any export.
   */
  readonly dropped: readonly string[];
  /** Whether the entry has a time that is kept, although it lacks the `seq` or `epoch` of an export. */
  readonly hasForeignTime: boolean;
}

/** The changes that the user's options allow the import to make. */
export interface Changes {
  readonly dropPositions: boolean;
  readonly dropUnknown: boolean;
  readonly renumber: boolean;
  /** Maps the names of streams. Without it, streams keep their names. */
  readonly streamOf?: StreamOf;
}

const SINGLE: Part = [1, 1];

const DROP_UNKNOWN: Remedy = { lead: 'To import the entries without them', options: ['--drop-unknown'] };
const DROP_POSITIONS: Remedy = {
  lead: 'Only rlog restore keeps positions, and after it --restored-to. To let the consumers start over, and so repeat their outputs and outside effects',
  options: ['--drop-positions'],
};
const AS_EVENTS =
  'To store each top-level object or array element whole, as one message (see also --stream-field, --type-field and --id-field)';

/**
 * Parses and validates one value of an export. Unless `renumber` is set, the exported version becomes an
 * expected version, so that the master refuses to give the entry another version.
 * @param isFirst whether this is the first value of the input. Only then does an error suggest `--raw`,
 * because a rerun with `--raw` would store the earlier entries a second time.
 * @throws InputError
 */
export function exportedEntryIn(value: Line, changes: Changes, isFirst: boolean): ExportedEntry {
  const { dropPositions, dropUnknown, renumber, streamOf } = changes;
  const { line, text } = value;
  const suggestRaw = (lead = AS_EVENTS): Remedy | undefined => (isFirst ? { lead, options: ['--raw'] } : undefined);
  const fields = objectIn(value, suggestRaw);
  const duplicate = duplicateIn(text, fields);
  // jq and data frames write null for an absent field.
  for (const name in fields) if (fields[name] === null) fields[name] = undefined;
  fields.ts = logTimeIn(fields);
  const unknown = unknownIn(fields);
  const { position } = fields;
  // The exported position is hidden from `faultsOf`, because its value is not imported.
  if (position !== undefined) fields.position = undefined;
  const givenStream = fields.stream;
  // This is null if the name is invalid, and undefined if there is no name to map or no `streamOf`.
  const mappedStream = typeof givenStream === 'string' ? streamOf?.(givenStream, line) : undefined;
  // A placeholder hides the stream's name from `faultsOf`. An invalid name is reported later, because the
  // options that repair a name do not help if the input is not an export at all.
  if (mappedStream !== undefined) fields.stream = 'valid';
  const faults = faultsOf(fields);
  if (faults.length > 0) throw new InputError(line, `is not an exported entry: ${faults.join(', ')}`, suggestRaw());
  if (duplicate !== null) throw new InputError(line, `has ${quoted([duplicate])} twice`, suggestRaw());
  const condition = unknown.find(isCondition);
  if (condition !== undefined) {
    const fault = `has the condition ${quoted([condition])}, but an import honours only "expectedVersion"`;
    throw new InputError(line, fault, suggestRaw(`Rename or remove it. ${AS_EVENTS}`));
  }
  if (unknown.length > 0 && !dropUnknown) {
    const remedy = suggestRaw(`Add --drop-unknown to omit them. ${AS_EVENTS}`) ?? DROP_UNKNOWN;
    throw new InputError(line, `has members that an entry cannot keep: ${quoted(unknown)}`, remedy);
  }
  if (mappedStream === null)
    throw new InputError(
      line,
      `has the stream ${quoted([String(givenStream)])}, but a stream ${STREAM_NAME_RULE}`,
      STREAM_REMEDY,
    );
  if (mappedStream !== undefined) fields.stream = mappedStream;
  const exported = fields as unknown as Entry & NewEntry;
  const { id, seq, stream, version, type, message, part = SINGLE } = exported;
  // A `ts` that no log has written is unknown.
  const ts = unknown.includes('ts') ? undefined : exported.ts;
  // With a further header, an erasure's notice would be an ordinary entry, which the next erasure blanks.
  const headers = isNotice(exported) ? exported.headers : withFirstTime(exported.headers, ts);
  // `streamOf` returns `SKIPPED` for a stream that the user leaves out, so its positions are no obstacle.
  if (stream !== undefined && stream !== SKIPPED && position !== undefined && !dropPositions) {
    const fault = `holds a position of the consumer "${stream}", which needs --drop-positions because seqs change`;
    throw new InputError(line, fault, DROP_POSITIONS);
  }
  const previousVersion = stream === undefined || version === undefined ? exported.expectedVersion : version - 1;
  const expectedVersion = renumber ? undefined : previousVersion;
  if (exported.expectedVersion !== undefined && exported.expectedVersion !== expectedVersion) {
    const rival = renumber
      ? '--renumber would ignore; to accept any version, remove that member'
      : `contradicts "version": ${version}`;
    throw new InputError(line, `has "expectedVersion": ${exported.expectedVersion}, which ${rival}`);
  }
  // A position is reset to 0 instead of removed. Without a position the entry would count as input for
  // consumers, and the consumer's stream would become an ordinary stream.
  const newPosition = stream === undefined || position === undefined ? undefined : 0;
  const entry = { line, id, stream, type, headers, position: newPosition, message, expectedVersion };
  // `partialStampIn` names `seq`, `epoch` and `ts` if only some of them are present.
  const partialStamp = partialStampIn(fields);
  return {
    entry: entry satisfies EveryField<InputEntry>,
    seq: isOrdinal(seq) ? seq : undefined,
    part,
    position,
    dropped: unknown.concat(partialStamp.filter((name) => name !== 'ts')),
    hasForeignTime: ts !== undefined && partialStamp.length > 0,
  };
}

function faultsOf(fields: Fields): string[] {
  const { id, stream, version, part } = fields;
  const faults = fieldFaults(fields).map(({ path, message }) => `"${path}" ${message}`);
  if (id === undefined) faults.push('"id" must be given');
  if (stream !== undefined && version !== undefined && !isOrdinal(version))
    faults.push('"version" must be a positive integer');
  if (part !== undefined && !isPart(part)) faults.push('"part" must be [number, count], such as [1, 2]');
  return faults;
}

function isPart(value: unknown): boolean {
  return Array.isArray(value) && value.length === 2 && value.every(isOrdinal) && value[0] <= value[1];
}

function objectIn({ text, line }: Line, suggestRaw: () => Remedy | undefined): Fields {
  let value: unknown;
  try {
    value = parseBoundedJson(text);
  } catch (error) {
    throw new InputError(line, `is ${jsonFault(error)}`, error instanceof JsonLimitError ? suggestRaw() : undefined);
  }
  if (kindOf(value) === 'an object') return value as Fields;
  throw new InputError(line, `is ${kindOf(value)}, not an object with "id" and "message"`, suggestRaw());
}
