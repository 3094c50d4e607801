/**
 * Serves `GET /faults` and `PUT /faults`, which show and change the faults injected into a secondary. An
 * invalid PUT changes nothing.
 */
import type Router from '@koa/router';
import type { BodyBounds } from '#http/body/raw';
import { createSmallBodyReader } from '#http/body/small-json';
import { invalidRequest, sendProblem } from '#http/problem';
import { parseBody, requestFaults } from '#http/request-faults';
import { faultChangeSchema } from '../faults/settings';
import type { SecondaryPort } from './ports';

export function addFaultRoutes(router: Router, secondary: SecondaryPort, bounds: BodyBounds): void {
  const readBody = createSmallBodyReader(bounds);
  router.get('/faults', (ctx) => {
    ctx.body = secondary.faults();
  });
  router.put('/faults', async (ctx) => {
    const body = await readBody(ctx);
    if ('problem' in body) {
      sendProblem(ctx, body.problem);
      return;
    }
    const change = parseBody(faultChangeSchema, body.value);
    if (!change.success) {
      sendProblem(ctx, invalidRequest(requestFaults(change.error, faultChangeSchema)));
      return;
    }
    secondary.setFaults(change.data);
    ctx.body = secondary.faults();
  });
}
