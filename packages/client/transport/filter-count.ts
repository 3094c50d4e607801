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
  const applied = headers.get('Rlog-Filters');
  // Releases up to 0.5.0 send no count, so their answers normally pass unchecked. But they refuse a request
  // with several prefixes. If such a request succeeds without a count, a proxy must have dropped prefixes.
  // Only 0.1.0 does not refuse it, and that release is recognised by its lack of `Rlog-First`.
  const isUncounted = applied === null && (prefixes === 0 || !headers.has('Rlog-First'));
  if (isUncounted || Number(applied) === sent) return;
  const received =
    prefixes === 0 ? `${applied} of ${sent} types and headers` : 'only some of the prefixes, types and headers';
  throw new RlogError(`${baseUrl} received ${received}: a proxy must pass on repeated parameters`, false);
}
