/**
 * Divides a body into units, by its framing (request-head.ts). A problem that is returned refuses the whole
 * request. Where each line is a unit, a fault in a line costs only that line.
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
import { orProblem, tooManyLines } from './bulk-problems';
import { BULK_LINES_MAX, NO_LINE, parseBulkBody, readBulkValues } from './bulk-request';
import { everyLine, FAULTS_EXPLAINED_MAX, formatFault, namesPosition, type ParsedLine } from './lines';
import type { AppendOptions } from './options';
import type { RequestHead } from './request-head';
import { Units } from './units';

type Limits = Pick<AppendOptions, 'messageBytesMax' | 'bodyBytesMax'>;

/** Masters up to 0.3.0 would accept the successor of a request with an invalid line. */
const OVERLAPPING_FAIL_STOP: RequestFault = {
  path: 'Rlog-Order: after',
  message: 'cannot be combined with failStop=true when atomic=false; wait for the previous response',
};

/** The core decides a larger unit in several steps, and the next line would overtake it. */
const LINE_TOO_LARGE: Problem = {
  kind: PROBLEM_KINDS.tooLarge,
  detail: `a line takes ${UNIT_LINE_ENTRIES_MAX} entries and ${SLICE_LENGTH_MAX} characters of messages; send a larger bulk append as a request of its own`,
};

const UNEXPLAINED = invalid(`the line is invalid; only the first ${FAULTS_EXPLAINED_MAX} invalid lines are explained`);
const BULK_NAMES = Object.keys(UNIT_LINE.shape);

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

export function* unitsOfNdjson(body: Buffer, requestHead: RequestHead, limits: Limits): Sliced<Units | Problem> {
  const { messageBytesMax, bodyBytesMax } = limits;
  const faults = [...requestHead.headerFaults, ...requestHead.faults];
  const message = formatFault(body);
  if (message !== null) return invalidRequest([...faults, { path: '', message }]);
  if (faults.length === 0 && requestHead.framing !== 'bulk') return yield* unitsOfLines(body, requestHead, limits);
  // Read as one bulk append, its lines would show faults that they do not have.
  if (requestHead.framing === 'lines') return invalidRequest(faults);
  const parsed = yield* parseBulkBody(body, messageBytesMax);
  const isOversized = countedBytes(body, parsed) > bodyBytesMax;
  if (isOversized && !requestHead.isImport) return tooLarge(bodyBytesMax);
  const bulk = orProblem(parsed, faults, messageBytesMax);
  if ('kind' in bulk) return bulk;
  if (isOversized && (yield* hasMoreContent(bulk.entries, bodyBytesMax))) return tooLarge(bodyBytesMax);
  const units = new Units(requestHead, messageBytesMax);
  yield* units.addBulk(bulk, paramsOf({}, requestHead, faults));
  return units.problems.get(0) ?? units;
}

function* unitsOfLines(
  body: Buffer,
  requestHead: RequestHead,
  { messageBytesMax, bodyBytesMax }: Limits,
): Sliced<Units | Problem> {
  if (requestHead.order?.isFailStop === true && requestHead.order.after > 0)
    return invalidRequest([OVERLAPPING_FAIL_STOP]);
  if (body.length > bodyBytesMax && (requestHead.framing === 'lines' || hasSeveralLines(body)))
    return tooLarge(bodyBytesMax);
  const units = new Units(requestHead, messageBytesMax);
  const reader = new UnitLines(units, messageBytesMax);
  if (!(yield* everyLine(body, (parsed) => reader.read(parsed)))) return tooManyLines(BULK_LINES_MAX);
  return units.count === 0 ? invalidRequest([NO_LINE]) : units;
}

/** Reads lines that are units. */
class UnitLines {
  /** What bulk appends have beyond one entry, and one fault, each. */
  private readonly further = { entries: 0, faults: 0 };

  constructor(
    private readonly units: Units,
    private readonly messageBytesMax: number,
  ) {}

  /** @returns false when the body has too many entries, valid or not */
  read(parsed: ParsedLine): boolean {
    const { units, further } = this;
    const explainedMax = FAULTS_EXPLAINED_MAX - units.problems.size - further.faults;
    if ('fault' in parsed) units.refuse(explainedMax > 0 ? invalid(`the line ${parsed.fault}`) : UNEXPLAINED);
    else if (typeof parsed.value === 'string') this.readEntry({ message: parsed.value }, explainedMax);
    else if (units.requestHead.framing === 'lines' && 'entries' in parsed.value)
      this.readBulk(parsed.value, explainedMax);
    else this.readEntry(parsed.value, explainedMax);
    return units.count + further.entries <= BULK_LINES_MAX;
  }

  private readEntry(line: object, explainedMax: number): void {
    const { units } = this;
    if (explainedMax <= 0 && !isValidBody(line)) return units.refuse(UNEXPLAINED);
    const read = readSingle(line, units.requestHead);
    if ('faults' in read) units.refuse(explainedMax > 0 ? invalidRequest(read.faults) : UNEXPLAINED);
    else units.addSingle(read);
  }

  /** Its entries have the faults that they have as the lines of a request of their own. */
  private readBulk(line: BodyParams & { readonly entries: unknown }, explainedMax: number): void {
    const { units, further, messageBytesMax } = this;
    const { entries: values } = line;
    if (!Array.isArray(values)) return units.refuse(invalid('must be an array', 'entries'));
    further.entries += Math.max(0, values.length - 1);
    if (values.length > UNIT_LINE_ENTRIES_MAX + (values.some(namesPosition) ? 1 : 0))
      return units.refuse(LINE_TOO_LARGE);
    const faults = paramFaults(line);
    const params = paramsOf(line, units.requestHead, faults);
    const unknown = Object.keys(line).filter((name) => !BULK_NAMES.includes(name));
    if (explainedMax > 0) faults.push(...unknownNames(unknown, BULK_NAMES));
    else if (unknown.length > 0) faults.push({ path: '', message: 'a name is not known' });
    const parsed = readBulkValues(values, messageBytesMax, explainedMax);
    further.faults += Math.max(0, faults.length + ('faults' in parsed ? parsed.faults.length : 0) - 1);
    const bulk = orProblem(parsed, faults, messageBytesMax);
    if ('kind' in bulk) units.refuse(bulk);
    else if (sliceEnd(bulk.entries, 0) < bulk.entries.length) units.refuse(LINE_TOO_LARGE);
    // A line has at most one slice, so it runs to its end here.
    else Array.from(units.addBulk(bulk, params));
  }
}

function invalid(message: string, path = ''): Problem {
  return invalidRequest([{ path, message }]);
}
