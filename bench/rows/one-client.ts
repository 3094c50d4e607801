/** The latency of one append at a time: against the bare shape, and through the client library. */
import { randomUUID } from 'node:crypto';
import { Agent, request } from 'node:http';
import { withBareShape } from '../limits/raw-server';
import { appendRequests, EVENT } from '../load/events';
import { type Target, targetOf } from '../load/http-connection';
import { libraryClient } from '../load/library';
import { closedLoop, inClosedLoop, openAll, warmUp } from '../load/load';
import { inPairs, type Measure } from '../load/pairs';
import type { Row } from '../row';

const LATENCY = { unit: 'ms', lessIsBetter: true };

export const oneClient: Row = {
  id: 'one-client',
  title: 'one client',
  async measure(context) {
    const { url } = (await context.cluster()).master;
    const w1 = await overHttp(targetOf(url), 1)(context.seconds / 2);
    const w2 = await withBareShape(context, async (target) => {
      for (const each of [target, targetOf(url)]) await warmAppends(each, context.isQuick ? 0.02 : 1);
      return inPairs(context, overHttp(targetOf(url), 2), 'the bare shape', overHttp(target, 2));
    });
    const log = libraryClient(context.dist, url);
    const agent = new Agent({ keepAlive: true });
    const plain = medianOf(() => post(url, agent));
    const ours = medianOf(() => log.append(EVENT, { w: 2 }));
    const library = await inPairs(context, ours, 'a plain keep-alive request', plain);
    agent.destroy();
    return {
      rows: [
        { id: 'one-client-w1', title: 'one HTTP client, p50, w=1', ...LATENCY, value: w1 },
        { id: 'one-client-w2', title: 'one HTTP client, p50, w=2', ...LATENCY, ...w2, floor: 1.5, goal: 1.2 },
        { id: 'one-library', title: 'one `append()`, p50, w=2', ...LATENCY, ...library },
      ],
    };
  },
};

/** As in the comparison with peers: 20,000 appends by 64 clients, then 3,000 by one. */
export async function warmAppends(target: Target, share: number): Promise<void> {
  const connections = await openAll(target, 64);
  const next = appendRequests({ w: 2 });
  const asks = connections.map((connection, client) => () => connection.ask(next(client)));
  await warmUp(asks, 20_000 * share);
  await warmUp(asks.slice(0, 1), 3_000 * share);
  for (const connection of connections) connection.close();
}

function overHttp(target: Target, w: number): Measure {
  const load = { target, request: appendRequests({ w }), clients: 1 };
  return async (seconds) => (await closedLoop({ ...load, seconds })).latencyMs.p50;
}

function medianOf(ask: () => Promise<unknown>): Measure {
  return async (seconds) => (await inClosedLoop([ask], { seconds })).latencyMs.p50;
}

/** What a program would write without the library. */
function post(url: string, agent: Agent): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const options = { method: 'POST', agent, headers: { 'Content-Type': 'application/json' } };
    const sent = request(`${url}/messages`, options, (response) => {
      let body = '';
      response.setEncoding('utf8').on('data', (text: string) => {
        body += text;
      });
      response.on('end', () => (response.statusCode === 201 ? resolve(JSON.parse(body)) : reject(new Error(body))));
    });
    sent.on('error', reject).end(JSON.stringify({ w: 2, id: randomUUID(), message: EVENT }));
  });
}
