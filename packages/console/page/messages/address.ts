/** Reads and writes the state of the Messages view in the URL: `#/messages?stream=orders&seq=7`. */
import type { EntryFilter } from '#console/model/log-reader';
import { Refusal } from '#console/model/source';
import { hrefOf, route } from '../state/route';
import { linkTimeOf } from './link-time';

/** Which entries the table lists. Paging and jumping keep it. */
export interface Selection {
  readonly stream?: string | undefined;
  readonly prefix?: string | undefined;
  readonly type?: string | undefined;
  /** `NAME:VALUE`. */
  readonly header?: string | undefined;
  /** Shows the positions and fences of consumers. */
  readonly positions?: 'true' | undefined;
}

export interface Address extends Selection {
  /** The search text. */
  readonly q?: string | undefined;
  /** The highest seq in the table. Defaults to the open entry; without one, the table follows. */
  readonly from?: number | undefined;
  /** The open entry, given by seq, by id or by time. */
  readonly seq?: number | undefined;
  readonly id?: string | undefined;
  readonly time?: Date | undefined;
}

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

/** Undefined: no filter. A chosen stream shows its positions, because a consumer's has nothing else. */
export function filterOf({ stream, prefix, type, header, positions }: Selection): EntryFilter | undefined {
  if ((stream ?? positions) === undefined) return { prefix, type, header, positions: false };
  return (prefix ?? type ?? header) === undefined ? undefined : { prefix, type, header };
}

export function linkTo(address: Address): string {
  return hrefOf('messages', { ...address, time: address.time?.toISOString() });
}

export function go(address: Address): void {
  location.hash = linkTo(address);
}
