/**
 * Serves the probes: `/livez` tells whether the process is alive, and `/readyz` whether it is ready to do its
 * work. Orchestrators and load balancers call them, and the client probes `/livez` while a request is
 * overdue.
 */
import type Router from '@koa/router';
import { z } from 'zod';
import { invalidRequest, PROBLEM_KINDS, sendProblem } from './problem';
import { parseQuery, readsQuery } from './query';
import type { LogReader } from './reading/log-reader';

/** `reason` is a sentence that says why the node is not ready and what would make it ready. */
export type Readiness = { readonly ready: true } | { readonly ready: false; readonly reason: string };

/** The paths of the probes, which need no bearer token. */
export const PROBE_PATHS: ReadonlySet<string> = new Set(['/livez', '/readyz']);

const ROLE = z.enum(['master', 'secondary'], { error: 'must be master or secondary' });

export const READINESS_QUERY = z.strictObject({
  role: ROLE.optional().describe('Also require this role, so that a load balancer can select the master.'),
});

/**
 * Adds both routes. `/livez` answers 200. `/readyz` answers 200, or 503 with the reason.
 * @param reader the reader of the node's log, if it has a log. `/livez` then reports the epoch and the
 * staleness, from which a waiting client learns that its master was replaced.
 */
export function addProbeRoutes(
  router: Router,
  readiness: () => Readiness,
  reader?: LogReader,
  role?: z.output<typeof ROLE>,
): void {
  router.get('/livez', (ctx) => {
    const stale = reader?.staleness() ?? null;
    if (reader !== undefined) ctx.set('Rlog-Epoch', String(reader.position().epoch));
    if (stale !== null) ctx.set('Rlog-Stale', stale);
    if (role !== undefined) ctx.set('Rlog-Role', role);
    ctx.body = { status: 'ok' };
  });
  router.get(
    '/readyz',
    readsQuery((ctx) => {
      const query = parseQuery(READINESS_QUERY, ctx.query);
      if ('faults' in query) return sendProblem(ctx, invalidRequest(query.faults));
      const { role: wanted = role } = query.data;
      const state: Readiness = wanted === role ? readiness() : { ready: false, reason: `this node is not a ${wanted}` };
      if (state.ready) ctx.body = { status: 'ready' };
      else sendProblem(ctx, { kind: PROBLEM_KINDS.notReady, detail: state.reason });
    }),
  );
}
