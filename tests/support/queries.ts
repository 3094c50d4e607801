/** Reads PromQL as far as tests of alerts and dashboards need it. */

const METRIC = /\b(?:rlog|process|nodejs)_\w+/g;
const SUFFIX = /_(?:bucket|sum|count)$/;

/** Names of the metrics in a query; the series of a histogram count as the histogram. */
export function metricsIn(query: string): readonly string[] {
  return [...new Set([...query.matchAll(METRIC)].map(([name]) => name.replace(SUFFIX, '')))];
}

/** Names of the labels that a query selects or groups by. */
export function labelsIn(query: string): readonly string[] {
  const selected = [...query.matchAll(/\{([^}]*)\}/g)].flatMap(([, inner = '']) =>
    [...inner.matchAll(/(\w+)\s*(?:=~|!~|!=|=)/g)].map(([, label = '']) => label),
  );
  const grouped = [...query.matchAll(/\b(?:by|on|without)\s*\(([^)]+)\)/g)].flatMap(([, inner = '']) =>
    inner.split(/\s*,\s*/),
  );
  return [...new Set([...selected, ...grouped])];
}
