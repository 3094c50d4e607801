/**
 * Turns another system's events into entries whose message is the event's text, unchanged.
 *
 * Without an id field, an id is a hash of the event and of all events before it. A rerun thus repeats
 * the ids, also after the failing line was corrected or the file has grown, while equal events in one
 * file get different ids. A hash of the whole file would change with the correction, and a hash of the
 * event and its line number would skip the events that another file has on the same line.
 */
import { createHash } from 'node:crypto';
import { jsonFault } from '#protocol/bounded-json';
import { idFault } from '#protocol/entry';
import { streamNameFault } from '#protocol/stream';
import type { InputEntry } from '../produce';
import { kindOf, type Member, membersOf, quoted, scalarIn, valuesAt } from './json-members';
import { InputError, type Line, type Remedy } from './lines';
import { SKIPPED, STREAM_REMEDY, type StreamOf } from './stream-names';

const FIELDS = {
  // Options can replace an invalid name, so it is checked later.
  stream: { noun: 'a stream', faultOf: (): null => null, usual: /^(stream(_?(id|name))?|aggregate_?id)$/i },
  type: { noun: 'a type', faultOf: idFault, usual: /^(event_?)?type$/i },
  // A plain "id" may be that of the order or the user, which several events share.
  id: { noun: 'an id', faultOf: idFault, usual: /^event_?id$/i },
};

type FieldName = keyof typeof FIELDS;

export interface Mapping {
  /** Where each event has these, as dotted paths. */
  readonly paths: Partial<Record<FieldName, string>>;
  /** For the events without that field, or for all if there is no path. */
  readonly fixed: { readonly stream?: string; readonly type?: string };
  readonly idPrefix: string;
}

export interface EventText extends Line {
  /** `textFault` has found nothing. */
  readonly isChecked?: boolean;
}

/** In base64: 132 bits. */
export const HASHED_ID_LENGTH = 22;
/** The highest MAX_MESSAGE_BYTES. It also bounds the heap that `JSON.parse` takes. */
export const EVENT_MIB_MAX = 2.5;

export class RawEvents {
  private count = 0;
  private lastLine = 0;
  private hash: string;

  constructor(
    private readonly mapping: Mapping,
    private readonly streamOf: StreamOf,
  ) {
    // The paths are not hashed: a rerun with other paths must conflict, not store the events again.
    const { paths, fixed } = mapping;
    this.hash = JSON.stringify((['stream', 'type'] as const).map((field) => (field in paths ? null : fixed[field])));
  }

  /** Call it in input order. @throws InputError */
  entryOf({ line, text, isChecked }: EventText): InputEntry {
    const { paths, fixed, idPrefix } = this.mapping;
    this.count += 1;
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
      if ('value' in found) return found.value;
      if (field === 'id' || found.isAbsent !== true) return refuse(found.fault);
      // In the first event, a mistyped option is more likely.
      return fixed[field] ?? refuse(found.fault, this.count > 1 ? defaultFor(field) : undefined);
    };
    const named = read('stream');
    const mapped = (name: string): string =>
      this.streamOf(name, line) ??
      refuse(
        `has ${quoted([name])} in the field "${paths.stream}", but a stream ${streamNameFault(name)}`,
        STREAM_REMEDY,
      );
    const stream = named === undefined ? fixed.stream : mapped(named);
    // It counts in the hash, so that the other events keep their ids in a rerun that does not skip it.
    if (stream === SKIPPED) return { line, id: this.nextHash(text), stream, message: text };
    const type = read('type') ?? fixed.type;
    return { line, id: read('id', idPrefix) ?? idPrefix + this.nextHash(text), stream, type, message: text };
  }

  private nextHash(text: string): string {
    this.hash = createHash('sha256').update(this.hash).update(text).digest('base64url').slice(0, HASHED_ID_LENGTH);
    return this.hash;
  }
}

/** The options for the fields that this event has under a usual name. @param json valid JSON */
export function likelyOptions(json: string): string[] {
  const members = membersOf(json);
  const options = (Object.keys(FIELDS) as FieldName[]).flatMap((field) => {
    const names = members.map(({ name }) => name).filter((name) => FIELDS[field].usual.test(name));
    const path = names.find((name) => 'value' in fieldIn(members, field, { path: name, prefix: '' }));
    return path === undefined ? [] : [`--${field}-field`, path];
  });
  return ['--raw', ...options];
}

function defaultFor(field: FieldName): Remedy {
  const lead = `Correct the input and run the import again, or, to give such events the ${field} "unknown"`;
  return { lead, options: [`--${field}`, 'unknown'] };
}

/** Why the text is no event; null: it is one. */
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

/** Two levels, which also shows how a nested field is written. */
function pathsIn(members: readonly Member[]): string[] {
  return members.flatMap(({ name, text }) => {
    const inner = text.startsWith('{') ? membersOf(text) : [];
    return inner.length === 0 ? [name] : inner.map((each) => `${name}.${each.name}`);
  });
}
