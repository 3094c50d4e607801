/**
 * Turns another system's events into entries, for `rlog import --raw`. An entry's message is the unchanged
 * text of its event.
 *
 * Without an id field, an entry's id is a hash of its event and of all events before it. A rerun thus
 * produces the same ids, even after the failing line was corrected or the file has grown. Equal events in one
 * file still get different ids.
 *
 * Two simpler ids would fail. A hash of the whole file would change with every correction. A hash of the
 * event and its line number would make the log skip an event if another file had an equal event on the same
 * line.
 */
import { createHash } from 'node:crypto';
import { jsonFault } from '#protocol/bounded-json';
import { idFault } from '#protocol/entry';
import { STREAM_NAME_RULE } from '#protocol/stream';
import { InputError, type Remedy } from './input-error';
import { kindOf, type Member, membersOf, pathLike, quoted, scalarIn, valuesAt } from './json-members';
import type { Line } from './lines';
import type { InputEntry } from './produce';
import { SKIPPED, STREAM_REMEDY, type StreamOf } from './stream-names';

/** The fields of an entry that can be taken from an event. */
const FIELDS = {
  // Options such as `--rename-stream` can replace an invalid name, so the name is checked later.
  stream: { noun: 'a stream', faultOf: (): null => null },
  type: { noun: 'a type', faultOf: idFault },
  id: { noun: 'an id', faultOf: idFault },
};

type FieldName = keyof typeof FIELDS;

export interface Mapping {
  /** The dotted paths at which each event has its stream, its type and its id. */
  readonly paths: Partial<Record<FieldName, string>>;
  /**
   * The stream and the type of the events that lack that field, or of all events if the field has no path.
   */
  readonly fixed: { readonly stream?: string; readonly type?: string };
  readonly idPrefix: string;
  /** Whether the user has said that the events which the log has are from this same input (`--resume`). */
  readonly resumes: boolean;
}

export interface EventText extends Line {
  /** True if the text is known to be valid JSON within the size limit, so that it is not parsed again. */
  readonly isChecked?: boolean;
}

/** The length of a hashed id in base64url characters, which hold 132 bits. */
export const HASHED_ID_LENGTH = 22;
/**
 * The limit on the size of an event, which is the highest MAX_MESSAGE_BYTES. It also bounds the heap that
 * `JSON.parse` uses.
 */
export const EVENT_MIB_MAX = 2.5;

/** The entry of an event, with its place in the chain of hashes. */
export interface RawEntry extends InputEntry {
  readonly id: string;
  /** The hash of the input before this event. It has no meaning if the ids come from a field. */
  readonly previousHash: string;
}

export class RawEvents {
  /** The numbers of stored events that lack the field, and have got the value of `--stream` or `--type`. */
  readonly fallbacks = { stream: 0, type: 0 };
  /** The fields that no event has been asked for yet. A skipped event is asked only for its stream. */
  private readonly unread = new Set<FieldName>(['stream', 'type', 'id']);
  private count = 0;
  private lastLine = 0;
  private hash: string;

  constructor(
    private readonly mapping: Mapping,
    private readonly streamOf: StreamOf,
  ) {
    // A stream or type that is fixed for all events seeds the hash, so importing the same file into another
    // stream gives new ids. The paths are not hashed. A rerun with other paths thus gets an id conflict
    // instead of storing the events again.
    const { paths, fixed } = mapping;
    this.hash = JSON.stringify((['stream', 'type'] as const).map((field) => (field in paths ? null : fixed[field])));
  }

  /**
   * Returns the entry for the next event. The calls must be in input order, because each hash depends on the
   * previous hash.
   * @throws InputError
   */
  entryOf({ line, text, isChecked }: EventText): RawEntry {
    const { paths, fixed, idPrefix } = this.mapping;
    const previousHash = this.hash;
    this.count += 1;
    // If several events share a line, an error also gives the event's number.
    const place = line === this.lastLine ? `(event ${this.count}) ` : '';
    this.lastLine = line;
    const refuse = (fault: string, remedy?: Remedy): never => {
      throw new InputError(line, place + fault, remedy);
    };
    const fault = isChecked ? null : textFault(text);
    if (fault !== null) refuse(fault);
    let members: Member[] | undefined;
    const read = (field: FieldName, prefix = ''): string | undefined => {
      const path = paths[field];
      if (path === undefined) return undefined;
      members ??= membersOf(text);
      const found = fieldIn(members, field, { path, prefix });
      const isFirst = this.unread.delete(field);
      if ('value' in found) return found.value;
      // A fallback would hide a misspelt option, and the corrected import would then get id conflicts.
      const meant = isFirst && valuesAt(members, path).length === 0 ? pathLike(members, path) : null;
      if (meant !== null) {
        const remedy = { lead: 'To use that field', options: [`--${field}-field`, meant] };
        return refuse(`has no field "${path}" for --${field}-field, but has ${quoted([meant])}`, remedy);
      }
      if (field === 'id' || found.isAbsent !== true) return refuse(found.fault);
      // If the very first event lacks the field, the option is probably mistyped, so no default is suggested.
      if (fixed[field] === undefined) return refuse(found.fault, this.count > 1 ? suggestDefault(field) : undefined);
      this.fallbacks[field] += 1;
      return fixed[field];
    };
    const sourceStream = read('stream');
    const targetStreamOf = (name: string): string =>
      this.streamOf(name, line) ??
      refuse(`has ${quoted([name])} in the field "${paths.stream}", but a stream ${STREAM_NAME_RULE}`, STREAM_REMEDY);
    const stream = sourceStream === undefined ? fixed.stream : targetStreamOf(sourceStream);
    // A skipped event still advances the hash, so that the other events keep their ids in a rerun that does
    // not skip it.
    if (stream === SKIPPED) return { line, id: idPrefix + this.nextHash(text), stream, message: text, previousHash };
    const type = read('type') ?? fixed.type;
    const id = read('id', idPrefix) ?? idPrefix + this.nextHash(text);
    return { line, id, stream, type, message: text, previousHash };
  }

  private nextHash(text: string): string {
    this.hash = hashAfter(this.hash, text);
    return this.hash;
  }
}

/**
 * Returns the hash of an input that continues with the event `text`, given the hash of the input before it.
 */
export function hashAfter(previousHash: string, text: string): string {
  return createHash('sha256').update(previousHash).update(text).digest('base64url').slice(0, HASHED_ID_LENGTH);
}

function suggestDefault(field: FieldName): Remedy {
  const lead = `Correct the input and run the import again, or, to give such events the ${field} "unknown"`;
  return { lead, options: [`--${field}`, 'unknown'] };
}

/** Returns why the text cannot be an event, or null if it can. */
export function textFault(text: string): string | null {
  if (text.length > EVENT_MIB_MAX * 2 ** 20) return `is too long: no log accepts a message over ${EVENT_MIB_MAX} MiB`;
  try {
    JSON.parse(text);
    return null;
  } catch (error) {
    return `is ${jsonFault(error)}`;
  }
}

function fieldIn(
  members: readonly Member[],
  field: FieldName,
  { path, prefix }: { readonly path: string; readonly prefix: string },
): { readonly value: string } | { readonly fault: string; readonly isAbsent?: boolean } {
  const [json, second] = valuesAt(members, path);
  if (json === undefined) {
    const others = members.length === 0 ? 'it has no fields' : `its fields are ${quoted(pathsIn(members))}`;
    return { fault: `has no field "${path}" for --${field}-field; ${others}`, isAbsent: true };
  }
  if (second !== undefined) return { fault: `has the field "${path}" twice` };
  const { noun, faultOf } = FIELDS[field];
  const scalar = scalarIn(json);
  if (scalar === null)
    return {
      fault: `has ${kindOf(JSON.parse(json))} in the field "${path}", but ${noun} must be a string or a number`,
      isAbsent: json === 'null',
    };
  const fault = faultOf(scalar) ?? (prefix === '' ? null : faultOf(prefix + scalar));
  if (fault === null) return { value: prefix + scalar };
  return { fault: `has ${quoted([scalar])} in the field "${path}", but ${noun} ${fault}` };
}

/**
 * Returns the paths of the members to a depth of two, for an error message. The second level also shows the
 * user how to write a nested path.
 */
function pathsIn(members: readonly Member[]): string[] {
  return members.flatMap(({ name, text }) => {
    const inner = text.startsWith('{') ? membersOf(text) : [];
    return inner.length === 0 ? [name] : inner.map((each) => `${name}.${each.name}`);
  });
}
