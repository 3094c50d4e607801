/**
 * Parses and validates the parameters of an append, and the body of a single append.
 *
 * A client can give a parameter in the body or in the query of `POST /messages`, and an id also in the
 * `Idempotency-Key` header. A value that is given in several places must be the same in all of them.
 * Validation collects the faults instead of stopping at the first, and an unknown field name is a fault too.
 */

import { isUtf8 } from 'node:buffer';
import type { IncomingMessage } from 'node:http';
import type { RequestFault } from '#http/problem';
import { unknownNames } from '#http/request-faults';
import { WAIT_MS_MAX } from '#http/wait-signal';
import type { AppendParams } from '#master/core/append';
import { APPEND_BODY, type BodyParams, paramFaults } from '#node/append/request-schemas';
import { FIELD_RULES, fieldFaults, idFault, type NewEntry, newEntryOf } from '#protocol/entry';
import type { WriteConcern } from '#protocol/write-concern';

/** The header that may give the id of an entry. */
export const ID_HEADER = 'Idempotency-Key';

const SAME_RULE = 'must be the same wherever it is given';

const ARRAY_HINT = ', not an array; send several messages as application/x-ndjson, one per line';

const LONE_CHECK: RequestFault = {
  path: 'check',
  message: 'is only for a line of an atomic bulk append, beside the entries that it guards',
};

const NAMES = Object.keys(APPEND_BODY.shape);

const KNOWN: ReadonlySet<string> = new Set(NAMES);

const NUMBER_FIELDS: ReadonlySet<string> = new Set(['w', 'timeoutMs', 'expectedSeq', 'expectedVersion', 'position']);

/** The fields that an append, or a line of a bulk append, may omit. */
const OPTIONAL: ReadonlySet<string> = new Set([...NAMES.filter((name) => name !== 'message'), 'check', 'entries']);

/**
 * Normalizes a body or a line in place, to tolerate two habits of clients:
 *
 * - A quoted number such as `"w": "2"` becomes a number, because shell scripts and forms quote every value.
 * - An optional field that is null is removed, because many serializers write every field of a class.
 */
export function normalizeAppend<Body>(body: Body): Body {
  if (typeof body !== 'object' || body === null) return body;
  const fields = body as Record<string, unknown>;
  for (const name in fields) {
    const value = fields[name];
    if (value === null && isOptional(name, fields)) delete fields[name];
    else if (NUMBER_FIELDS.has(name) && typeof value === 'string' && /^(?:0|[1-9][0-9]{0,15})$/.test(value))
      fields[name] = Number(value);
  }
  return body;
}

/**
 * Returns whether the field may be omitted. Two kinds of line need no `message`: a check, which only states a
 * stream's expected version, and a line that holds a bulk append in `entries`.
 */
function isOptional(name: string, { check, entries }: Readonly<Record<string, unknown>>): boolean {
  return OPTIONAL.has(name) || (name === 'message' && (check === true || Array.isArray(entries)));
}

/** The parameters that come from outside a request's body, and apply to all its units. */
export interface RequestParams {
  /** The parsed query, or null if the query is invalid. */
  readonly query: (BodyParams & { readonly id?: string | undefined }) | null;
  readonly headerId?: string | undefined;
  /** The faults of the query and of the id header. */
  readonly faults: readonly RequestFault[];
  readonly defaultWriteConcern: WriteConcern;
}

/** The parameters that a unit may set for itself. */
export type UnitParams = Required<Pick<AppendParams, 'writeConcern' | 'timeoutMs' | 'expectedSeq'>>;

export interface Single {
  readonly entry: NewEntry;
  readonly params: UnitParams;
}

/**
 * Parses the append of a single entry: a JSON body, an AMQP message, or a line that is an append of its own.
 */
export function readSingle(
  body: unknown,
  requestParams: RequestParams,
): Single | { readonly faults: readonly RequestFault[] } {
  const { query, headerId } = requestParams;
  const inBody = bodyFaults(body);
  const faults = [...inBody, ...requestParams.faults];
  // Parameters can be compared with the query only if they are valid. A fault in a field of the entry, such
  // as `stream`, does not prevent that, so the client learns of both kinds of fault at once.
  if (query === null || !inBody.every(isEntryFieldFault)) return { faults };
  const given = body as NewEntry & BodyParams;
  const id = given.id ?? query.id ?? headerId ?? null;
  const idsDiffer = (query.id ?? id) !== id || (headerId ?? id) !== id;
  if (idsDiffer) faults.push({ path: 'id', message: `${SAME_RULE}: body, query and the header ${ID_HEADER}` });
  const params = paramsOf(given, requestParams, faults);
  return faults.length > 0 ? { faults } : { entry: newEntryOf(given, id), params };
}

/** Merges the parameters of a unit with those of the query. Adds to `faults` where they differ. */
export function paramsOf(
  own: BodyParams,
  { query, defaultWriteConcern }: RequestParams,
  faults: RequestFault[],
): UnitParams {
  return {
    writeConcern: agreedValue('w', own.w, query?.w, faults) ?? defaultWriteConcern,
    timeoutMs: clampedTimeout(agreedValue('timeoutMs', own.timeoutMs, query?.timeoutMs, faults)),
    expectedSeq: agreedValue('expectedSeq', own.expectedSeq, query?.expectedSeq, faults) ?? null,
  };
}

function clampedTimeout(timeoutMs: number | undefined): number | null {
  return typeof timeoutMs === 'number' ? Math.min(timeoutMs, WAIT_MS_MAX) : null;
}

/** Returns the faults of a body in the order of its schema, with unknown field names last. */
function bodyFaults(body: unknown): readonly RequestFault[] {
  if (typeof body !== 'object' || body === null || Array.isArray(body))
    return [{ path: '', message: `the body must be a JSON object${Array.isArray(body) ? ARRAY_HINT : ''}` }];
  if (isValidBody(body)) return [];
  if ('check' in body) return [LONE_CHECK];
  const faults = [...fieldFaults(body), ...paramFaults(body)].sort(
    (a, b) => NAMES.indexOf(a.path) - NAMES.indexOf(b.path),
  );
  const unknown = Object.keys(body).filter((name) => !KNOWN.has(name));
  return [...faults, ...unknownNames(unknown, NAMES)];
}

/**
 * Returns whether the object is a valid body of a single append. That is far cheaper than explaining its
 * faults.
 */
export function isValidBody(body: object): boolean {
  for (const name in body) if (!KNOWN.has(name)) return false;
  return fieldFaults(body).length === 0 && paramFaults(body).length === 0;
}

function isEntryFieldFault({ path }: RequestFault): boolean {
  return Object.hasOwn(FIELD_RULES, path);
}

/** Returns the value from the body or the query. Adds to `faults` if both have a value and the two differ. */
function agreedValue<Value>(path: string, own: Value, inQuery: Value, faults: RequestFault[]): Value {
  if (own !== undefined && inQuery !== undefined && own !== inQuery)
    faults.push({ path, message: `${SAME_RULE}: body and query` });
  return own ?? inQuery;
}

/** The id from the header, and the header's faults. `id` is null if the header is absent or invalid. */
interface ReadHeader {
  readonly id: string | null;
  readonly faults: readonly RequestFault[];
}

const NO_HEADER: ReadHeader = { id: null, faults: [] };

/**
 * Reads the `Idempotency-Key` header, which may be given only once. Node decodes headers as Latin-1, so a
 * value whose bytes are valid UTF-8 is decoded again as UTF-8.
 *
 * Quotes around the value stay part of the id. Earlier releases stored them, so without the quotes a retry
 * across an upgrade would have another id, and would be appended twice.
 */
export function readIdHeader(request: IncomingMessage): ReadHeader {
  if (request.headers['idempotency-key'] === undefined) return NO_HEADER;
  const [text = '', ...more] = request.headersDistinct['idempotency-key'] ?? [];
  if (more.length > 0) return { id: null, faults: [{ path: ID_HEADER, message: 'must be given once' }] };
  const bytes = Buffer.from(text, 'latin1');
  const id = isUtf8(bytes) ? bytes.toString('utf8') : text;
  const fault = idFault(id);
  return fault === null ? { id, faults: [] } : { id: null, faults: [{ path: ID_HEADER, message: fault }] };
}
