/**
 * Detects a proxy that keeps only one value of a repeated query parameter, and so silently changes the filter
 * of a read. A node reports in `Rlog-Filters` how many filter values it has received.
 */
import { RlogError } from '../errors';
import type { Reply } from './reply';
import type { RequestSpec } from './request-spec';

/** @throws RlogError if the node has not received as many filter values as the request had */
export function checkFilters({ query }: RequestSpec, { baseUrl, headers }: Reply): void {
  if (query === undefined || (query.prefix ?? query.type ?? query.header) === undefined) return;
  const { prefix = [], type = [], header = [] } = query;
  // Nodes do not count a single prefix.
  const prefixes = Array.isArray(prefix) && prefix.length > 1 ? prefix.length : 0;
  const sent = [type, header].flat().length + prefixes;
  if (Number(headers.get('Rlog-Filters')) === sent) return;
  const remedy = 'a proxy must pass on repeated parameters and the headers Rlog-*';
  throw new RlogError(`${baseUrl} does not confirm all prefixes, types and headers: ${remedy}`, false);
}
