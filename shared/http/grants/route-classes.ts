/**
 * Classifies every route by the grants that may use it. guard.ts treats a route without a class as
 * `operator`, so a new route is closed to all grants until it is listed here.
 */

/**
 * The class of a route:
 *
 * - `any`: Every grant may use the route, which shows no entry and no stream name.
 * - `by-stream`: The route's handler checks each stream against the grant (permit.ts).
 * - `whole-log`: The route needs a grant that reads everything.
 * - `operator`: The route needs API_TOKEN.
 */
export type RouteClass = 'any' | 'by-stream' | 'whole-log' | 'operator';

const CLASSES: Readonly<Record<string, RouteClass>> = {
  'GET /': 'any',
  'GET /assets/:name': 'any',
  'GET /docs': 'any',
  'GET /health': 'any',
  'GET /livez': 'any',
  'GET /openapi.json': 'any',
  'GET /problems': 'any',
  'GET /problems/:name': 'any',
  'GET /readyz': 'any',

  'POST /messages': 'by-stream',
  'GET /consumers': 'by-stream',
  'GET /messages': 'by-stream',
  'GET /messages/:seq': 'by-stream',
  'GET /messages/:seq/history': 'by-stream',
  'GET /messages/:seq/replication': 'by-stream',
  'GET /stream-pages': 'by-stream',
  'GET /streams': 'by-stream',
  'GET /streams/:name': 'by-stream',
  'PUT /leases/:name': 'by-stream',
  'DELETE /leases/:name': 'by-stream',

  'GET /backup': 'whole-log',
  'GET /faults': 'whole-log',
  'GET /log/erase': 'whole-log',
  'GET /members': 'whole-log',
  'GET /members/:id': 'whole-log',
  'GET /members/force': 'whole-log',
  'GET /members/what-if': 'whole-log',
  'GET /metrics': 'whole-log',
  'GET /state': 'whole-log',

  'PUT /faults': 'operator',
  'POST /log/erase': 'operator',
  'POST /log/trim': 'operator',
  'POST /members': 'operator',
  'POST /members/force': 'operator',
  'POST /members/transfer': 'operator',
  'DELETE /members/:id': 'operator',
  'POST /nodes/:node/pause': 'operator',
  'POST /nodes/:node/resume': 'operator',
  'POST /nodes/:node/start': 'operator',
  'POST /nodes/:node/stop': 'operator',
};

/**
 * Returns the class of a route template, or undefined if it has none. A route that is forwarded through
 * `/nodes/:node` has the class of its target route, and the target node checks the token again.
 */
export function classOf(method: string, route: string): RouteClass | undefined {
  const key = `${method === 'HEAD' ? 'GET' : method} ${route}`;
  return CLASSES[key] ?? CLASSES[key.replace(' /nodes/:node/', ' /')];
}
