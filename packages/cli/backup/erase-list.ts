/**
 * Reads the list of `rlog erase --list` and `rlog restore --erase`: an NDJSON file that names the entries to
 * erase. For a restore, each may have a *mask*, which is a replacement message or headers. No error quotes a
 * line, because the line may hold the secret that is being erased.
 */

import { RlogError } from '#client/errors';
import { parseBoundedJson } from '#protocol/bounded-json';
import { ERASED_HEADER } from '#protocol/entry';
import { ENTRY_BYTES_LIMIT, ERASE_LIST_MAX } from '#protocol/limits';
import { HEADERS_BYTES_MAX, HEADERS_MAX, headersFault } from '#protocol/stream';
import type { Replacement } from '#storage/backup/erasure';
import { InputError } from '../input/input-error';
import { jsonValuesIn } from '../input/json-values';
import type { Line } from '../input/lines';
import type { Host } from '../io/host';
import { bytesFrom, sourceName } from '../io/source';

/** The size limit of the list, which is held in memory. It allows about a million lines without masks. */
const LIST_MIB_MAX = 64;

/**
 * Returns the replacements by seq. If several lines name the same seq, the last one wins.
 * @throws RlogError if the list is unreadable, invalid, too large or empty
 */
export async function readEraseList(path: string, host: Host): Promise<Map<number, Replacement>> {
  const listed = new Map<number, Replacement>();
  await readLines(path, host, '--erase-stream', (line) => listed.set(...replacementIn(line)).size);
  return listed;
}

/**
 * Returns the entries of a list that must have no masks.
 * @throws RlogError if the list is unreadable, invalid, too large or empty
 */
export async function readListedEntries(path: string, host: Host): Promise<{ seq: number; id: string }[]> {
  const ids = new Map<number, string>();
  await readLines(path, host, '--stream or --prefix', (each) => {
    const [seq, { line, id, message, headers }] = replacementIn(each);
    if (message !== '' || headers !== undefined)
      throw new InputError(line, "has a mask, which only rlog restore --erase can write. Use jq -c '{seq, id}'");
    if (ids.getOrInsert(seq, id) !== id)
      throw new InputError(line, `gives entry ${seq} another id than an earlier line`);
    if (ids.size > ERASE_LIST_MAX)
      throw new InputError(line, `is beyond the limit of ${ERASE_LIST_MAX} entries: split the list`);
    return ids.size;
  });
  return [...ids].map(([seq, id]) => ({ seq, id }));
}

/**
 * @param alternative the options that need no list
 * @param take gets each line, and returns the number of entries so far
 */
async function readLines(path: string, host: Host, alternative: string, take: (line: Line) => number): Promise<void> {
  let bytes = 0;
  let count = 0;
  try {
    for await (const batch of jsonValuesIn(bytesFrom(path, host))) {
      for (const each of batch) {
        bytes += Buffer.byteLength(each.text);
        if (bytes > LIST_MIB_MAX * 2 ** 20)
          throw new InputError(each.line, `is beyond the list's limit of ${LIST_MIB_MAX} MiB: use ${alternative}`);
        count = take(each);
      }
      host.progress(`${count} entries listed`);
    }
  } catch (error) {
    throw error instanceof InputError ? new RlogError(`${sourceName(path)}: ${error.message}`, false) : error;
  }
  // An empty list is an error, because a pipeline whose `rlog list` has failed produces one.
  if (count === 0) throw new RlogError(`${sourceName(path)} lists no entry to erase`, false);
}

/**
 * Parses and validates one line. A null `message` or `headers` counts as absent, because jq writes null for a
 * member that an entry lacks.
 */
function replacementIn({ line, text }: Line): [number, Replacement] {
  const refuse = (fault: string): never => {
    throw new InputError(line, fault);
  };
  const fields = objectIn(text) ?? refuse('is not a JSON object such as {"seq":7,"id":"order-7"}');
  const { seq, id, message: given, headers = null, ...others } = fields;
  const message = given ?? '';
  if (Object.keys(others).length > 0)
    return refuse("has unknown members: only seq, id, message and headers are allowed. Use jq -c '{seq, id}'");
  if (typeof seq !== 'number' || !Number.isSafeInteger(seq) || seq < 1)
    return refuse('needs a seq: a whole number of 1 or more, without quotes');
  if (typeof id !== 'string') return refuse("needs the entry's id, as a string");
  if (typeof message !== 'string')
    return refuse('has a message that is no string: write JSON as a string, as tojson does');
  if (Buffer.byteLength(message) > ENTRY_BYTES_LIMIT)
    return refuse(`has a message that is too long: at most ${ENTRY_BYTES_LIMIT} bytes are allowed`);
  if (headers !== null && !areValidHeaders(headers))
    return refuse(
      `has invalid headers: with ${ERASED_HEADER} they must be at most ${HEADERS_MAX} strings of ${HEADERS_BYTES_MAX} bytes in all, with lower-case names`,
    );
  return [seq, { line, id, message, headers: (headers ?? undefined) as Replacement['headers'] }];
}

/**
 * Returns whether the headers are valid as given, and still valid once the erasure has added its own header.
 */
function areValidHeaders(headers: unknown): boolean {
  return headersFault(headers) === null && headersFault({ ...(headers as object), [ERASED_HEADER]: 'true' }) === null;
}

function objectIn(text: string): Record<string, unknown> | null {
  try {
    return text.startsWith('{') ? (parseBoundedJson(text) as Record<string, unknown>) : null;
  } catch {
    return null;
  }
}
