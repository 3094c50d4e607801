/** What GRANTS_FILE costs appends, and what `concurrency` gains for a slow handler. */
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { BenchCluster } from '../cluster';
import { inOrderOf } from '../load/builds';
import { appendRequests, EVENT } from '../load/events';
import { targetOf } from '../load/http-connection';
import { libraryClient } from '../load/library';
import { inClosedLoop, openAll } from '../load/load';
import { medianRound } from '../load/pairs';
import type { BenchContext, Row, RowResult } from '../row';

const GRANTS = 1_000;
const CLIENTS = 64;
/** Of half a second, so that both clusters meet the same changes in the speed of the machine. */
const ROUNDS = { warmUp: 30, quick: 9, full: 101 };
const CONSUMER = { entries: 2_000, streams: 100, handlerMs: 10, concurrency: 8, rounds: 3 };

export const sharing: Row = {
  id: 'sharing',
  title: 'appends with GRANTS_FILE, and a consumer with concurrency',
  measure: async (context) => ({ rows: [await appendsRow(context), await consumerRow(context)] }),
};

async function appendsRow(context: BenchContext): Promise<RowResult> {
  const [API_TOKEN, APPEND_TOKEN] = [randomUUID(), randomUUID()];
  const tokens = Array.from({ length: GRANTS }, () => randomUUID());
  const GRANTS_FILE = join(context.directory('sharing'), 'grants.json');
  const grants = tokens.map((token, at) => [`team-${at}`, { tokens: [token], append: [`team-${at}.`], read: [] }]);
  writeFileSync(GRANTS_FILE, JSON.stringify(Object.fromEntries(grants)));
  const granted = await context.newCluster(2, { API_TOKEN, GRANTS_FILE }, { isCold: true });
  const plain = await context.newCluster(2, { API_TOKEN, APPEND_TOKEN }, { isCold: true });
  const sides = [
    await appending(granted, (client) => tokens[client] ?? ''),
    await appending(plain, () => APPEND_TOKEN),
  ];
  const rounds: [number, number][] = [];
  const count = ROUNDS.warmUp + (context.isQuick ? ROUNDS.quick : ROUNDS.full);
  while (rounds.length < count) {
    if (rounds.length % 10 === 0) context.say(`appends: round ${rounds.length + 1} of ${count}`);
    const rates: [number, number] = [0, 0];
    for (const side of inOrderOf(rounds.length, sides)) rates[sides.indexOf(side)] = await side();
    rounds.push(rates);
  }
  await Promise.all([granted.stop(), plain.stop()]);
  const title = `${CLIENTS} HTTP clients, ${GRANTS.toLocaleString('en')} grants`;
  const compared = medianRound(rounds.slice(ROUNDS.warmUp), 'APPEND_TOKEN');
  return { id: 'sharing-grants', title, unit: 'appends/s', floor: 0.9, goal: 1, ...compared };
}

/** The connections last for all rounds, until the cluster stops. */
async function appending({ master }: BenchCluster, token: (client: number) => string): Promise<() => Promise<number>> {
  const request = appendRequests({ token, members: (client) => `"stream":"team-${client}.orders",` });
  const asks = (await openAll(targetOf(master.url), CLIENTS)).map((connection, client) => async () => {
    const { status, text } = await connection.ask(request(client));
    if (status !== 201) throw new Error(`an answer was ${status}: ${text}`);
  });
  return async () => (await inClosedLoop(asks, { seconds: 0.5 })).perSecond;
}

async function consumerRow(context: BenchContext): Promise<RowResult> {
  const { entries: length, streams, handlerMs, concurrency } = CONSUMER;
  const cluster = await context.newCluster(2);
  const log = libraryClient(context.dist, cluster.master.url);
  await Promise.all(Array.from({ length }, (_, at) => log.append(EVENT, { stream: `in-${at % streams}` })));
  const rateOf = async (options: { readonly concurrency?: number }): Promise<number> => {
    const [name, since] = [randomUUID(), performance.now()];
    const consumer = log.consume(name, { prefix: 'in-', ...options }, async (entries) => {
      for (const _ of entries) await delay(handlerMs);
      return entries.map(({ message }) => ({ stream: `${name}.out`, message }));
    });
    await consumer.caughtUp();
    const elapsedMs = performance.now() - since;
    await consumer.stop();
    const { version } = await log.streamInfo(`${name}.out`);
    if (version !== length) throw new Error(`${length} entries gave ${version} outputs`);
    return Math.round((1_000 * length) / elapsedMs);
  };
  const rounds: [number, number][] = [];
  while (rounds.length < CONSUMER.rounds) {
    context.say(`consumer: round ${rounds.length + 1} of ${CONSUMER.rounds}`);
    rounds.push([await rateOf({ concurrency }), await rateOf({})]);
  }
  await cluster.stop();
  const title = `concurrency: ${concurrency}, handler of ${handlerMs} ms, ${streams} streams`;
  return {
    id: 'sharing-concurrency',
    title,
    unit: 'entries/s',
    floor: 6,
    goal: concurrency,
    ...medianRound(rounds, 'without it'),
  };
}
