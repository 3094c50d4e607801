/** Validates the filters of reads, tails and consumers, and turns them into a query. */
import { isRefusal, outdatedError, RlogError } from '../errors';
import type { Names } from '../options';

/** An entry must match every member that is given. */
export interface Filter {
  /** Only entries of streams whose name begins with this text. */
  readonly prefix?: string | undefined;
  /** Only entries that have one of these types; at most 32. */
  readonly types?: readonly string[] | undefined;
  /** Only entries that have all these headers, with exactly these values; at most 32. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** `false`: omit the positions and fences that consumers write. */
  readonly positions?: boolean | undefined;
}

export const FILTER: Names<Filter> = { prefix: true, types: true, headers: true, positions: true };

/** The parameters of `GET /messages` for a filter. Empty if the filter selects every entry. */
export type FilterQuery = {
  readonly prefix?: string;
  readonly type?: readonly string[];
  readonly header?: readonly string[];
  readonly positions?: false;
};

const TYPES_MAX = 32;
const NEW_PARAMETERS = ['prefix', 'type', 'header', 'positions', 'fromVersion', 'partial'];

/** The node checks which characters a prefix or a type may have. @throws TypeError */
export function filterQuery({ prefix, types, headers, positions }: Filter): FilterQuery {
  if (prefix !== undefined && !isText(prefix))
    throw new TypeError(`prefix must be a non-empty string, not ${JSON.stringify(prefix)}`);
  if (types !== undefined && !(Array.isArray(types) && types.length > 0 && [...types].every(isText)))
    throw new TypeError(`types must be an array of one or more non-empty strings, not ${JSON.stringify(types)}`);
  const type = types && [...new Set(types)];
  if (type !== undefined && type.length > TYPES_MAX)
    throw new TypeError(`types must have at most ${TYPES_MAX} members, not ${type.length}`);
  if (positions !== undefined && typeof positions !== 'boolean')
    throw new TypeError(`positions must be true or false, not ${JSON.stringify(positions)}`);
  const header = headers === undefined ? [] : headerPairs(headers);
  return {
    ...(prefix && { prefix }),
    ...(type && { type }),
    ...(header.length > 0 && { header }),
    ...(positions === false && { positions }),
  };
}

/** A `Map`, or a value that is undefined by mistake, must not select every entry. */
function headerPairs(headers: Readonly<Record<string, string>>): string[] {
  if (Object.prototype.toString.call(headers) !== '[object Object]')
    throw new TypeError('headers must be an object of strings, such as { customer: "c-7" }');
  return Object.entries(headers).map(([name, value]) => {
    if (typeof value !== 'string') throw new TypeError(`headers must have a string as the value of "${name}"`);
    if (name.includes(':')) throw new TypeError(`the name of a header cannot contain ":", as "${name}" does`);
    return `${name}:${value}`;
  });
}

function isText(value: unknown): boolean {
  return typeof value === 'string' && value !== '';
}

/** Whether the filter can omit an entry. */
export function isFiltering({ prefix, types, headers = {}, positions }: Filter): boolean {
  return prefix !== undefined || types !== undefined || Object.keys(headers).length > 0 || positions === false;
}

/** @throws TypeError unless `fromVersion` is left out, or is a version of `stream` and the only start */
export function checkFromVersion(options: {
  readonly fromVersion?: number | undefined;
  readonly from?: number | undefined;
  readonly stream?: string | undefined;
}): void {
  const { fromVersion, from, stream } = options;
  if (fromVersion === undefined) return;
  if (!Number.isSafeInteger(fromVersion) || fromVersion < 1)
    throw new TypeError(`fromVersion must be a whole number of 1 or more, not ${fromVersion}`);
  if (stream === undefined) throw new TypeError('fromVersion needs stream');
  if (from !== undefined) throw new TypeError('fromVersion cannot be combined with from');
}

/** Rethrows. If a node of an earlier release refused a filter or `fromVersion`, the error says to upgrade it. */
export function explainOldNode(error: unknown): never {
  if (!isRefusal(error, 'invalid-request')) throw error;
  const faults = (error.problem.errors ?? []) as readonly { readonly path: string; readonly message: string }[];
  // A node that knows a parameter says what its value must be, or what it needs.
  const unknown = faults.filter(
    ({ path, message }) => NEW_PARAMETERS.includes(path) && !/^(must|needs|cannot) /.test(message),
  );
  if (unknown.length === 0) throw error;
  const names = unknown.map(({ path }) => path).filter((path) => path !== 'partial');
  throw outdatedError(error, `support ${names.join(', ')}`);
}

/** The error for an answer that does not confirm these parameters: release 0.1.0 ignores unknown ones. */
export function ignoredError(base: string, names: readonly string[]): RlogError {
  const remedy = 'upgrade it, or let its proxy pass on the headers Rlog-*';
  return new RlogError(`${base} ignores the parameter ${names.join(', ')}: ${remedy}`, false);
}
