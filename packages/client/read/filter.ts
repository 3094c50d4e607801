/** Validates the filters of reads, tails and consumers, and turns them into a query. */
import { RlogError } from '../errors';
import { argumentError, type Names } from '../options';

/** Selects some of the entries of a read or a tail. An entry must match every option that is given. */
export interface Filter {
  /** Selects the entries of streams whose name begins with this prefix, or with any of up to 32 prefixes. */
  readonly prefix?: string | readonly string[] | undefined;
  /** Selects the entries that have one of these types. The list may have up to 32 types. */
  readonly types?: readonly string[] | undefined;
  /**
   * Selects the entries that have all these headers, with exactly these values. Up to 32 headers may be
   * given.
   */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /**
   * Whether to include the position and fence entries that consumers write. The default is false with
   * `prefix` and in a view, and otherwise true.
   */
  readonly positions?: boolean | undefined;
}

/** The parameters of `GET /messages` for a filter. Empty if the filter selects every entry. */
export type FilterQuery = Readonly<Record<string, readonly string[]>>;

interface FilterRow<Value> {
  readonly parameter: string;
  /**
   * Returns the parameter's values, or none if the option selects every entry. Throws a `TypeError` if it is
   * invalid.
   */
  readonly valuesOf: (option: Value) => readonly string[];
}

type FilterOptions = { readonly [Name in keyof Filter]-?: Exclude<Filter[Name], undefined> };

/**
 * The query parameter of each filter option. The type makes a missing row a compile error. The characters of
 * the values are checked by the node, not here.
 */
const FILTERS: { readonly [Name in keyof FilterOptions]: FilterRow<FilterOptions[Name]> } = {
  prefix: { parameter: 'prefix', valuesOf: prefixValues },
  types: { parameter: 'type', valuesOf: (types) => alternatives('types', types) },
  headers: { parameter: 'header', valuesOf: headerPairs },
  positions: { parameter: 'positions', valuesOf: positionsValues },
};

const FILTER_NAMES = Object.keys(FILTERS) as readonly (keyof Filter)[];

export const FILTER = Object.fromEntries(FILTER_NAMES.map((name) => [name, true])) as Names<Filter>;

/** The maximum number of values that a node accepts for one filter. */
export const VALUES_MAX = 32;

/** @throws TypeError */
export function filterQuery(filter: Filter): FilterQuery {
  const query: Record<string, readonly string[]> = {};
  for (const name of FILTER_NAMES) {
    const option = filter[name];
    const values = option === undefined ? [] : valuesOf(name, option);
    if (values.length > 0) query[FILTERS[name].parameter] = values;
  }
  return query;
}

function valuesOf<Name extends keyof Filter>(name: Name, option: FilterOptions[Name]): readonly string[] {
  return FILTERS[name].valuesOf(option);
}

/**
 * Returns whether the filter can omit an entry.
 * @throws TypeError if the filter is invalid
 */
export function isFiltering(filter: Filter): boolean {
  return Object.keys(filterQuery(filter)).length > 0;
}

/** Omits the positions and fences by default under a prefix, which may match a consumer's name. */
export function withPositionsDefault<Options extends Filter>(options: Options): Options {
  return options?.prefix !== undefined && options.positions === undefined ? { ...options, positions: false } : options;
}

function prefixValues(prefix: string | readonly string[]): readonly string[] {
  if (Array.isArray(prefix)) return alternatives('prefix', prefix);
  if (isText(prefix)) return [prefix];
  throw argumentError(`prefix must be a non-empty string, or an array of them, not ${JSON.stringify(prefix)}`);
}

/**
 * Validates a list of alternatives, and removes duplicates. An empty list is refused: it should select
 * nothing, but the query would lack the parameter, and the node would send everything.
 */
function alternatives(name: string, given: readonly string[]): readonly string[] {
  if (!(Array.isArray(given) && given.length > 0 && [...given].every(isText)))
    throw argumentError(`${name} must be an array of one or more non-empty strings, not ${JSON.stringify(given)}`);
  const values = [...new Set<string>(given)];
  if (values.length > VALUES_MAX)
    throw new TypeError(`${name} must have at most ${VALUES_MAX} members, not ${values.length}`);
  return values;
}

function positionsValues(positions: boolean): readonly string[] {
  if (typeof positions !== 'boolean')
    throw new TypeError(`positions must be true or false, not ${JSON.stringify(positions)}`);
  return positions ? [] : ['false'];
}

/**
 * Returns the headers as `NAME:VALUE` texts. A `Map` or an undefined value is refused, because such a mistake
 * must not select every entry.
 */
function headerPairs(headers: Readonly<Record<string, string>>): string[] {
  if (Object.prototype.toString.call(headers) !== '[object Object]')
    throw new TypeError('headers must be an object of strings, such as { customer: "c-7" }');
  return Object.entries(headers).map(([name, value]) => {
    if (typeof value !== 'string') throw argumentError(`headers must have a string as the value of "${name}"`);
    if (name.includes(':')) throw argumentError(`the name of a header cannot contain ":", as "${name}" does`);
    return `${name}:${value}`;
  });
}

function isText(value: unknown): value is string {
  return typeof value === 'string' && value !== '';
}

/**
 * Returns the error for a response that does not confirm these parameters, which a proxy may have dropped.
 */
export function ignoredError(baseUrl: string, names: readonly string[]): RlogError {
  const remedy = 'a proxy must pass on the query and the headers Rlog-*';
  return new RlogError(`${baseUrl} does not confirm the parameter ${names.join(', ')}: ${remedy}`, false);
}
