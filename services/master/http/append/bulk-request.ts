/**
 * Parses the NDJSON body of an atomic bulk append. Each line is an entry, a JSON string (a bare message) or a
 * check. Empty lines are skipped. All faults are reported at once, each with its line number.
 *
 * The lines are not validated by a generic schema, because a request of 100 entries spends most of its time
 * here. A valid line costs one `JSON.parse` and two tests of its fields. Only an invalid line costs more.
 */
import { isUtf8 } from 'node:buffer';
import type { RequestFault } from '#http/problem';
import { unknownNames } from '#http/request-faults';
import type { Check } from '#master/core/append';
import type { Sliced } from '#master/requests/scheduler';
import {
  type EveryField,
  FIELD_RULES,
  fieldFaults,
  messageBytesMaxOf,
  NEW_ENTRY_FIELDS,
  type NewEntry,
  newEntryOf,
} from '#protocol/entry';
import { everyLine, FAULTS_EXPLAINED_MAX, lineOfValue, type ParsedLine, SLICE_LINES_MAX } from './lines';

/** The most entries that one request may have. A single step of the core adds all of them to the log. */
export const BULK_LINES_MAX = 100_000;

/**
 * With fewer headers than this, an ordinary object takes less memory than a dictionary (see
 * `withoutHiddenClasses`).
 */
const FEW_HEADERS = 4;

/** A fault in one line. */
export interface LineFault extends RequestFault {
  /** The line number, from 1. */
  readonly line: number;
}

/** The fault of a body without a line. */
export const NO_LINE: RequestFault = { path: '', message: 'the body is empty: it must have a line' };

/**
 * A valid bulk append. `lines` holds the line number of each entry, from 1. The numbers have gaps where the
 * body has an empty line or a check.
 */
export interface BulkLines {
  readonly entries: readonly NewEntry[];
  readonly lines: readonly number[];
  /** The field is absent if the append has no checks. */
  readonly checks?: readonly Check[];
  /**
   * The size of the last line that stores a consumer's position, which is exempt from the body's size limit
   * (body-size.ts). Absent if there is no such line.
   */
  readonly positionBytes?: number;
}

/** The result of parsing a body. */
export type BulkBody =
  | BulkLines
  | { readonly faults: readonly RequestFault[] }
  /** The numbers of the lines whose message is too large. */
  | { readonly largeLines: readonly number[] }
  /** The body has more lines than this maximum. */
  | { readonly tooMany: number };

/** Parses the body of a bulk append. `messageBytesMax` is the size limit of a message, in UTF-8 bytes. */
export function* parseBulkBody(body: Buffer, messageBytesMax: number): Sliced<BulkBody> {
  if (!isUtf8(body)) return { faults: [{ path: '', message: 'the body is not UTF-8' }] };
  const reader = new LineReader(messageBytesMax);
  if (!(yield* everyLine(body, (parsed, line) => reader.read(line, parsed)))) return { tooMany: BULK_LINES_MAX };
  return resultOf(reader);
}

/**
 * Validates a bulk append whose lines are the elements of an array, as they are with `atomic=lines`.
 * @param explainedMax the number of faults after which a line is only reported as "invalid"
 */
export function readBulkValues(values: readonly unknown[], messageBytesMax: number, explainedMax: number): BulkBody {
  const reader = new LineReader(messageBytesMax, explainedMax);
  for (let at = 0; at < values.length; at += 1) reader.read(at + 1, lineOfValue(values[at]));
  return resultOf(reader);
}

function resultOf({ entries, lines, checks, faults, largeLines, positionBytes }: LineReader): BulkBody {
  if (faults.length > 0) return { faults };
  if (entries.length === 0) return { faults: [checks.length > 0 ? ONLY_CHECKS : NO_LINE] };
  if (largeLines.length > 0) return { largeLines };
  return { entries, lines, ...(checks.length > 0 && { checks }), ...(positionBytes > 0 && { positionBytes }) };
}

/**
 * Returns the entry with its headers in an object without a prototype, which V8 stores as a dictionary. For
 * an ordinary object, V8 creates a hidden class for each new header name. The garbage collector cannot
 * process a million live hidden classes incrementally, so it would pause the master.
 */
function withoutHiddenClasses(entry: NewEntry): NewEntry {
  if (entry.headers === undefined || Object.keys(entry.headers).length < FEW_HEADERS) return entry;
  return { ...entry, headers: Object.assign(Object.create(null), entry.headers) };
}

/** Collects the entries, checks and faults of a bulk append, line by line. */
class LineReader implements BulkLines {
  readonly entries: NewEntry[] = [];
  readonly lines: number[] = [];
  readonly checks: Check[] = [];
  readonly faults: LineFault[] = [];
  readonly largeLines: number[] = [];
  positionBytes = 0;
  /** The first line with each id. */
  private readonly idLines = new Map<string, number>();
  private count = 0;

  constructor(
    private readonly messageBytesMax: number,
    private readonly explainedMax: number = FAULTS_EXPLAINED_MAX,
  ) {}

  /** Adds a line. Returns false if the body has too many lines. */
  read(line: number, parsed: ParsedLine): boolean {
    if ('fault' in parsed) this.fault(line, '', parsed.fault);
    else if (typeof parsed.value === 'string') this.take(line, { message: parsed.value, id: null });
    else if ('check' in parsed.value) this.readCheck(line, parsed.value);
    else this.readObject(line, parsed.value);
    this.count += 1;
    if ('value' in parsed) this.positionBytes = parsed.positionBytes ?? this.positionBytes;
    // One line that stores a consumer's position does not count against the limit.
    return this.count <= BULK_LINES_MAX + (this.positionBytes > 0 ? 1 : 0);
  }

  private readObject(line: number, value: object): void {
    const unknown: string[] = [];
    for (const name in value) if (!Object.hasOwn(FIELD_RULES, name)) unknown.push(name);
    const faults = fieldFaults(value);
    const given = value as NewEntry;
    if (unknown.length + faults.length === 0) this.take(line, newEntryOf(given, given.id ?? null));
    else if (this.faults.length >= this.explainedMax) this.fault(line, '', 'is invalid');
    else
      for (const { path, message } of [...unknownNames(unknown, NEW_ENTRY_FIELDS), ...faults])
        this.fault(line, path, message);
  }

  private readCheck(line: number, value: { readonly check: unknown }): void {
    const faults = checkFaults(value);
    const { stream, expectedVersion } = value as unknown as Check;
    if (faults.length === 0) this.checks.push({ stream, expectedVersion, at: this.entries.length, line });
    else if (this.faults.length >= this.explainedMax) this.fault(line, '', 'is invalid');
    else for (const { path, message } of faults) this.fault(line, path, message);
  }

  private take(line: number, entry: NewEntry): void {
    // Hidden classes do harm only in great numbers, so the entries of the first lines are spared the copy.
    this.entries.push(this.count < SLICE_LINES_MAX ? entry : withoutHiddenClasses(entry));
    this.lines.push(line);
    if (isLarger(entry.message, messageBytesMaxOf(entry, this.messageBytesMax))) this.largeLines.push(line);
    if (entry.id === null) return;
    const first = this.idLines.get(entry.id);
    if (first === undefined) this.idLines.set(entry.id, line);
    else this.fault(line, 'id', `is the id of line ${first} too`);
  }

  private fault(line: number, path: string, message: string): void {
    this.faults.push({ path: path === '' ? `line ${line}` : `line ${line}: ${path}`, message, line });
  }
}

/**
 * Returns whether the message has more than `bytesMax` bytes in UTF-8. A UTF-16 code unit takes at most three
 * bytes, so a short message need not be measured.
 */
export function isLarger(message: string, bytesMax: number): boolean {
  return message.length * 3 > bytesMax && Buffer.byteLength(message) > bytesMax;
}

const FIELDS = ['stream', 'expectedVersion'] as const;
const NAMES: readonly string[] = [...FIELDS, 'check'];
/** A fault quotes at most this many characters of an unknown field name. */
const NAME_LENGTH_MAX = 80;

/** The fault of an append whose lines are all checks. */
const ONLY_CHECKS: RequestFault = {
  path: '',
  message: 'the append has only checks: it must have an entry too; to learn a version, read GET /streams/NAME',
};

/**
 * Validates a *check*: a line of an atomic append that requires a stream to have a given version, and writes
 * nothing.
 */
function checkFaults(line: { readonly check: unknown }): readonly RequestFault[] {
  if (line.check !== true) return [{ path: 'check', message: 'must be true; leave it out of an entry' }];
  const fields = line as unknown as EveryField<NewEntry>;
  const faults: RequestFault[] = [];
  for (const path of FIELDS) {
    const message = fields[path] === undefined ? 'must be given in a check' : FIELD_RULES[path](fields[path], fields);
    if (message !== null) faults.push({ path, message });
  }
  const other = Object.keys(line).find((name) => !NAMES.includes(name));
  const message = 'is not for a check, which has only stream and expectedVersion, and writes nothing';
  return other === undefined ? faults : [...faults, { path: other.slice(0, NAME_LENGTH_MAX), message }];
}
