/** Reads and writes the state of the Messages view in the URL: `#/messages?stream=orders&seq=7`. */
import type { EntryFilter } from '#console/model/log-reader';
import { Refusal } from '#console/model/source';
import { hrefOf, route } from '../state/route';
import { linkTimeOf } from './link-time';
import { navigate } from './navigate';

/**
 * The filters that decide which entries the table lists. Paging keeps them, and so does a jump to a seq or to
 * a time. A jump to an id keeps only `positions`.
 */
export interface Selection {
  readonly stream?: string | undefined;
  readonly prefix?: string | undefined;
  readonly type?: string | undefined;
  /** The header that an entry must have, as `NAME:VALUE`. */
  readonly header?: string | undefined;
  /** If set, the table also lists the positions and fences that consumers have stored. */
  readonly positions?: 'true' | undefined;
}

/** The state of the Messages view. Each field is a query parameter in the URL's fragment. */
export interface Address extends Selection {
  /** The search text. */
  readonly q?: string | undefined;
  /**
   * The highest seq in the table, which defaults to the seq of the open entry. If both are absent, the table
   * starts at the newest entry and follows the log, except during a search.
   */
  readonly from?: number | undefined;
  /** The seq of the entry whose detail is open. `id` and `time` are other ways to name that entry. */
  readonly seq?: number | undefined;
  readonly id?: string | undefined;
  readonly time?: Date | undefined;
}

/** Parses the current URL. Returns a `Refusal` if a parameter is invalid or repeated. */
export function currentAddress(): Address | Refusal {
  const { stream, prefix, type, header, positions, q, from, seq, id, time }: Partial<Record<string, string>> =
    Object.fromEntries([...route.value.query].filter(([, value]) => value !== ''));
  const repeated = [...route.value.query.keys()].find((name) => route.value.query.getAll(name).length > 1);
  if (repeated !== undefined) return new Refusal(`The console takes ${repeated} only once.`);
  if (seq !== undefined && !/^[1-9]\d{0,14}$/.test(seq)) return new Refusal(`"${seq}" is not a valid seq.`);
  if (from !== undefined && !/^\d{1,15}$/.test(from)) return new Refusal(`"${from}" is not a valid seq.`);
  if (positions !== undefined && positions !== 'true' && positions !== 'false')
    return new Refusal(`positions must be true or false, not "${positions}".`);
  const moment = time === undefined ? undefined : linkTimeOf(time);
  if (moment instanceof Refusal) return moment;
  const numberOf = (text: string | undefined): number | undefined => (text === undefined ? undefined : Number(text));
  const selection = { stream, prefix, type, header, positions: positions === 'true' ? positions : undefined } as const;
  return { ...selection, q, from: numberOf(from), seq: numberOf(seq), id, time: moment };
}

export function selectionOf({ stream, prefix, type, header, positions }: Address): Selection {
  return { stream, prefix, type, header, positions };
}

/**
 * Returns the filter for a read, or undefined if a plain read is enough. The stream is a parameter of the
 * read, and not part of the filter.
 *
 * The entries in which consumers store their positions are hidden by default. They are shown if a stream is
 * selected, because a consumer's stream may hold nothing else.
 */
export function filterOf({ stream, prefix, type, header, positions }: Selection): EntryFilter | undefined {
  const hidesPositions = stream === undefined && positions === undefined;
  if (hidesPositions) return { prefix, type, header, positions: false };
  return (prefix ?? type ?? header) === undefined ? undefined : { prefix, type, header };
}

export function linkTo(address: Address): string {
  return hrefOf('messages', { ...address, time: address.time?.toISOString() });
}

export function go(address: Address): void {
  navigate(linkTo(address));
}
