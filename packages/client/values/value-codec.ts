/**
 * Converts between the values of a view, `json()` or `events()`, and the messages of entries.
 *
 * The schema checks a write as a reader will see it, after the round trip through JSON. The writer's input is
 * stored rather than the schema's output, because readers would transform that output a second time.
 */
import type { Entry } from '../answers';
import { copyOf, membersFault } from '../append/arguments';
import { type BulkLine, isCheck } from '../append/check-lines';
import type { EntryFields, NewEntry } from '../append/pending-append';
import { isInput } from '../consume/input';
import { InvalidValueError } from '../errors';
import { type Awaitable, mapInOrder, settle } from './awaitable';
import { type DecodingStep, undecodable } from './invalid-value';
import { jsonText } from './json-text';
import { type Parse, SchemaFailure } from './schema';

/** An entry as `json()` and `events()` return it, with its message parsed into `value`. */
export interface JsonEntry<Value> extends Entry {
  /**
   * The parsed message. If the message is not JSON or fails the schema, accessing this property throws an
   * `InvalidValueError`. The read itself does not fail, so you can skip the entries of other writers. If a
   * Standard Schema has thrown an error instead of checking the value, accessing this property throws that
   * error.
   */
  readonly value: Value;
}

/** An entry to append through `json()` or `events()`. */
export interface NewJsonEntry<Value> extends EntryFields {
  /**
   * The value, which is stored as JSON. The append fails with a `TypeError` if JSON cannot represent it or
   * the schema refuses it.
   */
  readonly value: Value;
}

export class ValueCodec {
  constructor(
    /** The view's schema, or null if every JSON value is valid. */
    private readonly parse: Parse | null,
    private readonly requiresType: boolean = false,
    /**
     * The event types that a strict view knows, and otherwise null. A strict view fails a read at an event of
     * any other type. The positions and fences of consumers are no events.
     */
    private readonly types: readonly string[] | null = null,
  ) {}

  /** Whether a view shows an entry by default. It omits the positions and fences of consumers. */
  shows(entry: Entry): boolean {
    return isInput(entry);
  }

  /**
   * Returns the entry with its `value`. If the message is invalid, the error is deferred until `value` is
   * accessed.
   * @throws InvalidValueError for a type that a strict view does not know, unless `takesUnknown` is set.
   * That includes a blank entry, because a fold may depend on the type alone.
   */
  decode(entry: Entry, takesUnknown = false): Awaitable<JsonEntry<unknown>> {
    const { seq, type } = entry;
    if (!takesUnknown && this.types?.includes(type ?? '') === false && isInput(entry)) {
      const has = type === undefined ? 'no type' : `the type ${JSON.stringify(type)}`;
      const remedy = 'add a schema, or pass { strict: false } to events()';
      throw new InvalidValueError(
        `entry ${seq} has ${has}, and this strict view knows only ${this.types.join(', ')}; ${remedy}`,
        'unknown-type',
        seq,
      );
    }
    let step: DecodingStep = 'type';
    return settle(
      () => {
        this.parse?.checkType?.(type);
        step = 'json';
        const value = parseStored(entry.message);
        step = 'schema';
        return this.parse === null ? value : this.parse(value, type);
      },
      (value: unknown) => ({ ...entry, value }),
      (cause) => {
        const get = (): never => {
          throw cause instanceof SchemaFailure ? cause.cause : undecodable(entry, step, cause);
        };
        return Object.defineProperty({ ...entry }, 'value', { get }) as JsonEntry<unknown>;
      },
    );
  }

  /**
   * Turns the lines of an append into entries with messages, and checks their values against the schema. All
   * values are serialised before this method returns, so the caller may then change them. Check lines
   * (append/check-lines.ts) have no value, and pass through.
   * @param takesText a line that has a `message` and no `value` passes through too
   * @throws TypeError for an invalid line or value, or the error that a Standard Schema has thrown
   */
  encode(lines: readonly object[], takesText = false): Awaitable<BulkLine[]> {
    const texts = new Set(takesText ? lines.filter((line) => 'message' in line && !('value' in line)) : []);
    const encoded = Array.from(lines, (line) => (texts.has(line) ? (line as NewEntry) : this.lineOf(line)));
    const { parse } = this;
    return parse === null
      ? encoded
      : mapInOrder<BulkLine, BulkLine>(encoded, (line) =>
          isCheck(line) || texts.has(line) ? line : validated(line, parse),
        );
  }

  private lineOf(line: object): BulkLine {
    if (typeof line !== 'object' || line === null)
      throw new TypeError(`an entry is an object with a value, not ${String(line)}`);
    if (isCheck(line as BulkLine)) return copyOf(line) as BulkLine;
    const { value: _, headers = {}, ...fields } = copyOf(line) as NewJsonEntry<unknown>;
    const { value } = line as NewJsonEntry<unknown>;
    const fault = membersFault({ headers });
    if (fault !== null) throw new TypeError(fault);
    if (this.requiresType && typeof fields.type !== 'string') throw new TypeError('an event needs a type');
    return { ...fields, headers: { 'content-type': 'application/json', ...headers }, message: jsonText(value) };
  }
}

/**
 * Parses stored JSON, and throws an error that does not quote the text. The error of `JSON.parse` does quote
 * it, and would carry the data into application logs, which erasing the entry does not reach.
 */
export function parseStored(text: string, what = 'the message'): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw new SyntaxError(`${what} is not JSON`);
  }
}

function validated(line: NewEntry, parse: Parse): Awaitable<NewEntry> {
  return settle(
    () => parse(JSON.parse(line.message), line.type),
    () => line,
    (cause) => {
      if (cause instanceof SchemaFailure) throw cause.cause;
      const reason = (Object(cause) as Partial<Error>).message ?? String(cause);
      throw new TypeError(`the schema refuses a value, so nothing was appended: ${reason}`, { cause });
    },
  );
}
