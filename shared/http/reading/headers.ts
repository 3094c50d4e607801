/** Builds the headers that say which state of the log was read. */
import type { Context } from 'koa';
import type { Query } from '../query';
import type { LogReader, ReaderPosition } from './log-reader';

/** Returns the headers as a flat list, in which names and values alternate. */
export function positionHeaders({ first, head, commit, epoch, log }: ReaderPosition): string[] {
  const headers = [
    'Rlog-First',
    `${first}`,
    'Rlog-Head',
    `${head}`,
    'Rlog-Commit',
    `${commit}`,
    'Rlog-Epoch',
    `${epoch}`,
  ];
  if (log !== null) headers.push('Rlog-Log', log);
  return headers;
}

export function setHeaders(ctx: Context, headers: readonly string[]): void {
  for (let at = 0; at < headers.length; at += 2) ctx.set(headers[at] as string, headers[at + 1] as string);
}

/**
 * Sets `Rlog-Filters` to the number of filter values that have arrived. A client can thus notice a gateway
 * that keeps only one value of a repeated parameter.
 *
 * A single `prefix` is not counted. The client does not count it either, and would reject the response.
 */
export function setFilterCount(ctx: Context, { prefix = [], type = [], header = [] }: Query): void {
  const prefixes = [prefix].flat().length;
  const count = [type, header].flat().length + (prefixes > 1 ? prefixes : 0);
  if (count > 0) ctx.set('Rlog-Filters', String(count));
}

/** Sets the headers that say which state of the log is read. */
export function setPosition(ctx: Context, position: ReaderPosition): void {
  setHeaders(ctx, positionHeaders(position));
}

export function setStaleness(ctx: Context, reader: LogReader): void {
  const stale = reader.staleness();
  if (stale !== null) ctx.set('Rlog-Stale', stale);
}
