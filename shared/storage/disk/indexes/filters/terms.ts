/**
 * Defines the *terms* under which the filter index lists entries. A term is one byte for its kind, followed
 * by a stream's name, or by a hash of a type or of a header. Names are kept whole, so that their order serves
 * any prefix. Two values with the same hash only make the index propose too many entries.
 */
import type { Selector } from '#storage/filter-lookup';

export const KIND = { bookkeeping: 0, header: 1, stream: 2, type: 3 } as const;
/** A term's length is stored in one byte. Every valid name of a stream fits. */
export const TERM_BYTES_MAX = 255;
export const HASH_BYTES = 4;

/** An entry meets a condition if one of its terms begins with one of these byte strings. */
export type Condition = readonly Buffer[];

/** The term of the consumers' positions and fences. */
export const BOOKKEEPING = Buffer.of(KIND.bookkeeping);

/** Returns the conditions that every entry which the selector selects must meet. */
export function conditionsOf({ prefixes = [], types = [], headers = [], isBookkeeping }: Selector): Condition[] {
  return [
    prefixes.map(streamTerm),
    types.map(typeTerm),
    ...headers.map(({ name, values }) => values.map((value) => headerTerm(name, value))),
    isBookkeeping ? [BOOKKEEPING] : [],
  ].filter(({ length }) => length > 0);
}

export function streamTerm(name: string): Buffer {
  return Buffer.concat([Buffer.of(KIND.stream), Buffer.from(name)]).subarray(0, TERM_BYTES_MAX);
}

export function typeTerm(type: string): Buffer {
  return hashedTerm(KIND.type, JSON.stringify(type));
}

export function headerTerm(name: string, value: string): Buffer {
  return hashedTerm(KIND.header, `${JSON.stringify(name)}:${JSON.stringify(value)}`);
}

/** The hash is taken of JSON, so that most entries can be indexed from their stored bytes, without decoding. */
function hashedTerm(kind: number, json: string): Buffer {
  const bytes = Buffer.from(json);
  const term = Buffer.alloc(1 + HASH_BYTES, kind);
  term.writeInt32BE(hashOf(bytes, 0, bytes.length), 1);
  return term;
}

/** Returns the 32-bit FNV-1a hash of a range of bytes, as a signed integer. */
export function hashOf(bytes: Uint8Array, start: number, end: number): number {
  let hash = 0x811c9dc5 | 0;
  for (let at = start; at < end; at += 1) hash = Math.imul(hash ^ (bytes[at] as number), 0x01000193);
  return hash;
}

/**
 * Compares the term in a range of `bytes` with a beginning of terms. The result is 0 if the term begins with
 * it, and otherwise tells by its sign whether the term sorts before or after all terms that do.
 */
export function compareStart(bytes: Uint8Array, start: number, end: number, beginning: Uint8Array): number {
  for (let at = 0; at < beginning.length; at += 1) {
    const difference = (start + at < end ? (bytes[start + at] as number) : -1) - (beginning[at] as number);
    if (difference !== 0) return difference;
  }
  return 0;
}
