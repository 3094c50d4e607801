/**
 * Parses the body of an append into units. A unit is appended whole or not at all. The request's *framing*
 * (request-head.ts) says how the body divides:
 *
 * - `single`: a JSON body is one entry.
 * - `bulk`: all lines of an NDJSON body are one unit.
 * - `separate` (`atomic=false`): each line is a unit of one entry.
 * - `lines` (`atomic=lines`): each line is a unit, either one entry or a bulk append in its field `entries`.
 *
 * If a function here returns a problem, the whole request is refused. If each line is a unit of its own, an
 * invalid line is refused alone and recorded in `Units`. In a fail-stop request (order-header.ts), all later
 * lines are then refused too.
 *
 * A `Sliced` function is a generator that yields wherever the event loop may take a turn.
 */
import { parseJsonBody } from '#http/body/json';
import { tooLarge } from '#http/body/raw';
import { invalidRequest, PROBLEM_KINDS, type Problem, type RequestFault } from '#http/problem';
import { unknownNames } from '#http/request-faults';
import { isValidBody, normalizeAppend, paramsOf, readSingle } from '#master/appends/request';
import { SLICE_LENGTH_MAX, sliceEnd } from '#master/core/admission/slices';
import type { Sliced } from '#master/requests/scheduler';
import { type BodyParams, paramFaults, UNIT_LINE, UNIT_LINE_ENTRIES_MAX } from '#node/append/request-schemas';
import { countedBytes, hasMoreContent, hasSeveralLines } from './body-size';
import type { BulkBody, BulkLines, LineFault } from './bulk-request';
import { BULK_LINES_MAX, NO_LINE, parseBulkBody, readBulkValues } from './bulk-request';
import { everyLine, FAULTS_EXPLAINED_MAX, formatFault, namesPosition, type ParsedLine } from './lines';
import type { AppendOptions } from './options';
import type { RequestHead } from './request-head';
import { Units } from './units';

type Limits = Pick<AppendOptions, 'messageBytesMax' | 'bodyBytesMax'>;

/**
 * The fault of a request with one unit per line that is both fail-stop and sent before the previous request
 * is answered (`after`). A client that stops at an invalid line sends one request at a time.
 */
const OVERLAPPING_FAIL_STOP: RequestFault = {
  path: 'Rlog-Order: after',
  message: 'cannot be combined with failStop=true when atomic is false or lines; wait for the previous response',
};

/**
 * The problem for a line that holds too large a bulk append. One step of the core handles one *slice*, a
 * limited number and length of messages. A larger unit would need several steps, and the next line would
 * overtake it.
 */
const LINE_TOO_LARGE: Problem = {
  kind: PROBLEM_KINDS.tooLarge,
  detail: `a line takes ${UNIT_LINE_ENTRIES_MAX} entries and ${SLICE_LENGTH_MAX} characters of messages; send a larger bulk append as a request of its own`,
};

const UNEXPLAINED = invalid(`the line is invalid; only the first ${FAULTS_EXPLAINED_MAX} invalid lines are explained`);
const BULK_NAMES = Object.keys(UNIT_LINE.shape);

/** Parses a JSON body, which is one unit of one entry. */
export function unitsOfJson(body: Buffer, requestHead: RequestHead, { messageBytesMax }: Limits): Units | Problem {
  const json = parseJsonBody(body);
  if ('problem' in json) return json.problem;
  const read = readSingle(normalizeAppend(json.value), requestHead);
  if ('faults' in read) return invalidRequest([...read.faults, ...requestHead.headerFaults]);
  if (requestHead.headerFaults.length > 0) return invalidRequest(requestHead.headerFaults);
  const units = new Units(requestHead, messageBytesMax);
  units.addSingle(read);
  return units.problems.get(0) ?? units;
}

/** Parses an NDJSON body, either as one atomic bulk append or as one unit for each line. */
export function* unitsOfNdjson(body: Buffer, requestHead: RequestHead, limits: Limits): Sliced<Units | Problem> {
  const { messageBytesMax, bodyBytesMax } = limits;
  const faults = [...requestHead.headerFaults, ...requestHead.faults];
  const message = formatFault(body);
  if (message !== null) return invalidRequest([...faults, { path: '', message }]);
  if (faults.length === 0 && requestHead.framing !== 'bulk') return yield* unitsOfLines(body, requestHead, limits);
  // If the query or a header is invalid, the body is still parsed as a bulk append, so that the problem also
  // lists the faults of its lines. That does not work with `atomic=lines`: a valid line with `entries` would
  // be reported as faulty.
  if (requestHead.framing === 'lines') return invalidRequest(faults);
  const parsed = yield* parseBulkBody(body, messageBytesMax);
  // `countedBytes` leaves out the line that stores a consumer's position, which is exempt from the limit.
  const isOversized = countedBytes(body, parsed) > bodyBytesMax;
  // An export adds ids and conditions to the lines, so it is larger than the request that stored them. An
  // import may therefore be oversized if it fits without these additions, or has only one entry
  // (body-size.ts).
  if (isOversized && !requestHead.isImport) return tooLarge(bodyBytesMax);
  const bulk = orProblem(parsed, faults, messageBytesMax);
  if ('kind' in bulk) return bulk;
  if (isOversized && (yield* hasMoreContent(bulk.entries, bodyBytesMax))) return tooLarge(bodyBytesMax);
  const units = new Units(requestHead, messageBytesMax);
  yield* units.addBulk(bulk, paramsOf({}, requestHead, faults));
  return units.problems.get(0) ?? units;
}

/** Parses a body in which each line is a unit (`atomic=false` or `atomic=lines`). */
function* unitsOfLines(
  body: Buffer,
  requestHead: RequestHead,
  { messageBytesMax, bodyBytesMax }: Limits,
): Sliced<Units | Problem> {
  if (requestHead.order?.isFailStop === true && requestHead.order.after > 0)
    return invalidRequest([OVERLAPPING_FAIL_STOP]);
  // Only an import gets here with an oversized body. That is allowed for a single line with `atomic=false`,
  // whereas several appends can be split over several requests.
  if (body.length > bodyBytesMax && (requestHead.framing === 'lines' || hasSeveralLines(body)))
    return tooLarge(bodyBytesMax);
  const units = new Units(requestHead, messageBytesMax);
  const reader = new UnitLines(units, messageBytesMax);
  if (!(yield* everyLine(body, (parsed) => reader.read(parsed)))) return tooManyLines(BULK_LINES_MAX);
  return units.count === 0 ? invalidRequest([NO_LINE]) : units;
}

/** Adds each line of a body to `units`, as a valid unit or as a refused one. */
class UnitLines {
  /**
   * The entries and faults that `units` does not count. It counts a bulk append as one unit with at most one
   * problem, but the limits of the request apply to all entries and all faults.
   */
  private readonly uncounted = { entries: 0, faults: 0 };

  constructor(
    private readonly units: Units,
    private readonly messageBytesMax: number,
  ) {}

  /** Adds a line. Returns false if the body has too many entries, valid or not. */
  read(parsed: ParsedLine): boolean {
    const { units, uncounted } = this;
    const explanationsLeft = FAULTS_EXPLAINED_MAX - units.problems.size - uncounted.faults;
    if ('fault' in parsed) units.refuse(explanationsLeft > 0 ? invalid(`the line ${parsed.fault}`) : UNEXPLAINED);
    else if (typeof parsed.value === 'string') this.readEntry({ message: parsed.value }, explanationsLeft);
    else if (units.requestHead.framing === 'lines' && 'entries' in parsed.value)
      this.readBulk(parsed.value, explanationsLeft);
    else this.readEntry(parsed.value, explanationsLeft);
    return units.count + uncounted.entries <= BULK_LINES_MAX;
  }

  private readEntry(line: object, explanationsLeft: number): void {
    const { units } = this;
    if (explanationsLeft <= 0 && !isValidBody(line)) return units.refuse(UNEXPLAINED);
    const read = readSingle(line, units.requestHead);
    if ('faults' in read) units.refuse(explanationsLeft > 0 ? invalidRequest(read.faults) : UNEXPLAINED);
    else units.addSingle(read);
  }

  /**
   * Adds a line that holds a bulk append. Its entries are validated like the lines of a request of their own.
   */
  private readBulk(line: BodyParams & { readonly entries: unknown }, explanationsLeft: number): void {
    const { units, uncounted, messageBytesMax } = this;
    const { entries: values } = line;
    if (!Array.isArray(values)) return units.refuse(invalid('must be an array', 'entries'));
    uncounted.entries += Math.max(0, values.length - 1);
    // The entry that stores a consumer's position does not count towards this limit.
    const entriesMax = UNIT_LINE_ENTRIES_MAX + (values.some(namesPosition) ? 1 : 0);
    if (values.length > entriesMax) return units.refuse(LINE_TOO_LARGE);
    const faults = paramFaults(line);
    const params = paramsOf(line, units.requestHead, faults);
    const unknown = Object.keys(line).filter((name) => !BULK_NAMES.includes(name));
    if (explanationsLeft > 0) faults.push(...unknownNames(unknown, BULK_NAMES));
    else if (unknown.length > 0) faults.push({ path: '', message: 'a name is not known' });
    const parsed = readBulkValues(values, messageBytesMax, explanationsLeft);
    uncounted.faults += Math.max(0, faults.length + ('faults' in parsed ? parsed.faults.length : 0) - 1);
    const bulk = orProblem(parsed, faults, messageBytesMax);
    if ('kind' in bulk) return units.refuse(bulk);
    const exceedsOneSlice = sliceEnd(bulk.entries, 0) < bulk.entries.length;
    if (exceedsOneSlice) return units.refuse(LINE_TOO_LARGE);
    // `addBulk` is a generator. The line has at most one slice of entries, so `Array.from` can run it to its
    // end.
    Array.from(units.addBulk(bulk, params));
  }
}

function invalid(message: string, path = ''): Problem {
  return invalidRequest([{ path, message }]);
}

/** The most faults or line numbers that the `detail` text of a problem lists. */
const FAULTS_IN_DETAIL_MAX = 10;

/**
 * Returns the lines of a valid bulk append, or else the problem that refuses it.
 * @param faults the faults outside the lines, such as in the query
 * @param bytesMax the size limit of a message
 */
function orProblem(parsed: BulkBody, faults: readonly RequestFault[], bytesMax: number): BulkLines | Problem {
  if ('faults' in parsed) return badLines([...faults, ...parsed.faults]);
  if (faults.length > 0) return invalidRequest(faults);
  if ('entries' in parsed) return parsed;
  if ('tooMany' in parsed) return tooManyLines(parsed.tooMany);
  const { largeLines: lines } = parsed;
  const detail = `${describeLines(lines)}: larger than ${bytesMax} bytes in UTF-8, the message size limit`;
  return { kind: PROBLEM_KINDS.tooLarge, detail, members: { lines, bytesMax } };
}

function tooManyLines(linesMax: number): Problem {
  const detail = `the body has more than ${linesMax} lines; split it into several requests`;
  return { kind: PROBLEM_KINDS.tooLarge, detail, members: { linesMax } };
}

function badLines(faults: readonly (LineFault | RequestFault)[]): Problem {
  const lines = [...new Set(faults.flatMap((fault) => ('line' in fault ? [fault.line] : [])))];
  const { detail, ...problem } = invalidRequest(faults.slice(0, FAULTS_IN_DETAIL_MAX));
  const more = faults.length - FAULTS_IN_DETAIL_MAX;
  const errors = faults.slice(0, FAULTS_EXPLAINED_MAX);
  const summary = more > 0 ? `${detail}; and ${more} more` : detail;
  return { ...problem, detail: summary, members: lines.length === 0 ? { errors } : { errors, lines } };
}

/** Lists line numbers in words, as in "line 3" or "lines 3, 5 and 9 more". */
function describeLines(lines: readonly number[]): string {
  const shown = lines.slice(0, FAULTS_IN_DETAIL_MAX).join(', ');
  const more = lines.length - FAULTS_IN_DETAIL_MAX;
  return `${lines.length === 1 ? 'line' : 'lines'} ${shown}${more > 0 ? ` and ${more} more` : ''}`;
}
