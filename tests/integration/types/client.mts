/** Compiled by package.test.ts against the installed package, and never run. */
import { CommandHandler, type EventStore } from '@event-driven-io/emmett';
import {
  type Handler,
  isRefusal,
  type JsonLog,
  type ProblemKind,
  RefusedError,
  RlogClient,
  type Snapshot,
  type UpdateResult,
} from 'replicated-log';
import { getRlogEventStore } from 'replicated-log/emmett';
import { startLog } from 'replicated-log/testing';
import { z } from 'zod';

type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
declare function typeOf<Actual>(value: Actual): { is<Expected>(proof: Same<Actual, Expected>): void };
const log = new RlogClient({ urls: [] });

/** The declarations of these have to name the client's types. */
export const wrapped =
  (handler: Handler) =>
  (...given: Parameters<Handler>) =>
    handler(...given);
export const statusOf = () => log.consume('a', { prefix: ['a', 'b'], startAt: new Date() }, () => undefined).status;

export function errors(error: unknown): ProblemKind | '' {
  // @ts-expect-error: misspelt
  isRefusal(error, 'other-histroy');
  if (isRefusal(error, 'wrong-expected-version')) typeOf(error.version).is<number>(true);
  if (!(error instanceof RefusedError)) return '';
  // @ts-expect-error: misspelt
  if (error.kind === 'other-histroy') return '';
  return isRefusal(error, 'trimmed') ? '' : error.kind;
}

export async function schemas(): Promise<JsonLog<{ n: number }>> {
  const view = log.json(z.string().transform((text) => text.length));
  await view.append('input');
  // @ts-expect-error: writers give the schema's input
  await view.append(1);
  for await (const { value } of view.read()) typeOf(value).is<number>(true);
  for await (const { value } of log.json(z.string().parseAsync).read()) typeOf(value).is<string>(true);
  for await (const { value } of log.json().read()) typeOf(value).is<unknown>(true);
  log.json<{ n: number }>(z.object({ n: z.number() }));
  return log.json(z.object({ n: z.number() }).parse);
}

interface Order {
  paid: { amount: number };
  closed: { reason: string };
}

export async function events(): Promise<void> {
  const typed = log.events<Order>();
  const checked = log.events({
    paid: z.object({ amount: z.number() }),
    closed: z.object({ reason: z.string() }).parse,
  });
  for await (const entry of checked.read()) if (entry.type === 'closed') typeOf(entry.value.reason).is<string>(true);
  for await (const { type, value } of typed.read()) if (type === 'paid') typeOf(value.amount).is<number>(true);
  for await (const event of typed.tail())
    if (event.type === 'entry' && event.entry.type === 'paid') typeOf(event.entry.value.amount).is<number>(true);
  await checked.append({ amount: 1 }, { type: 'paid' });
  // @ts-expect-error: the value of another type
  await checked.append({ amount: 1 }, { type: 'closed' });
  // @ts-expect-error: no type
  await typed.append({ amount: 1 }, { stream: 's' });
  await typed.appendMany([
    { type: 'paid', value: { amount: 1 } },
    { stream: 's', expectedVersion: 0, check: true },
  ]);
  // @ts-expect-error: an unknown type
  await typed.appendMany([{ type: 'payed', value: { amount: 1 } }]);
  typed.consume('c', async (entries) =>
    entries.flatMap((entry) =>
      entry.type === 'paid' ? [{ type: 'closed', value: { reason: `${entry.value.amount}` } }] : [],
    ),
  );
  typed.subscribe(
    { prefix: 'order-' },
    ([entry]) => entry?.type === 'paid' && typeOf(entry.value.amount).is<number>(true),
  );
  // @ts-expect-error: the value of another type
  typed.consume('c', { retry: { park: () => [{ type: 'paid', value: { reason: '' } }] } }, () => undefined);
  typed.consume('c', (entries) => Promise.all(entries.map(async () => undefined)));
  typed.consume('c', { stream: 's' }, async () => [{ type: 'paid', value: { amount: 1 } }]);
  // @ts-expect-error: the value of another type
  typed.consume('c', () => [{ type: 'closed', value: { amount: 1 } }]);
}

export async function updates(saved: Snapshot<number> | undefined, stream: string): Promise<UpdateResult> {
  const result = await log.events<Order>().update({
    streams: ['a'],
    start: { a: saved },
    initial: () => 0,
    evolve: (sum, entry) => (entry.type === 'paid' ? sum + entry.value.amount : sum),
    decide: ([sum]) => (sum > 0 ? [{ type: 'closed', value: { reason: 'paid' } }] : []),
  });
  typeOf(result.states.a).is<number>(true);
  // @ts-expect-error: not one of the streams
  result.versions.b;
  const summing = { streams: [stream], initial: () => 0, evolve: (sum: number) => sum };
  // @ts-expect-error: the value of another type
  await log.events<Order>().update({ ...summing, decide: () => [{ type: 'paid', value: { reason: '' } }] });
  const { states } = await log.update({
    streams: [stream],
    initial: () => 0,
    evolve: async (sum, { seq }) => sum + seq,
    decide: () => undefined,
  });
  typeOf(states[stream]).is<number>(true);
  await log.update({ ...summing, start: result.snapshots, decide: () => [{ message: '' }] });
  return result;
}

export async function disposal(): Promise<void> {
  await using started = await startLog();
  await using consumer = started.client.consume('c', () => undefined);
  await consumer.caughtUp();
}

export async function emmett(): Promise<EventStore> {
  type Added = { type: 'Added'; data: { n: number } };
  const store = getRlogEventStore(log);
  const handle = CommandHandler<number, Added>({ initialState: () => 0, evolve: (sum, { data }) => sum + data.n });
  const result = await handle(store, 'cart', () => ({ type: 'Added', data: { n: 1 } }));
  typeOf(result.lastEventGlobalPosition).is<bigint>(true);
  return store;
}

export async function selections(types: string[], stream: string | undefined): Promise<void> {
  const typed = log.events({ paid: z.object({ amount: z.number() }), closed: z.string() }, { strict: true });
  for await (const { value } of typed.read({ types: ['paid'] })) typeOf(value.amount).is<number>(true);
  for await (const { type } of typed.read({ types })) typeOf(type).is<'paid' | 'closed'>(true);
  for await (const { type } of log.json().read({ types: ['any'] })) typeOf(type).is<string | undefined>(true);
  for await (const event of typed.tail({ types: ['closed'] }))
    if (event.type === 'entry') typeOf(event.entry.value).is<string>(true);
  // @ts-expect-error: misspelt
  typed.read({ types: ['Paid'] });
  // @ts-expect-error: misspelt
  typed.subscribe({ prefix: 'order-', types: ['paid', 'close'] }, () => undefined);
  // @ts-expect-error: misspelt
  typed.consume('c', { types: ['Paid'] }, () => undefined);
  for await (const entry of log.read({ stream: 's' })) typeOf(entry.stream).is<string>(true);
  for await (const entry of typed.read({ stream })) typeOf(entry.stream).is<string | undefined>(true);
  typed.subscribe({ prefix: 'order-', types: ['paid'] }, (entries, { previous }) => {
    typeOf(previous).is<string | null>(true);
    for (const { value, version } of entries) typeOf([value.amount, version]).is<number[]>(true);
  });
  const mails = log.events<{ mail: { to: string } }>();
  typed.consume('c', { prefix: 'order-', types: ['closed'], startAt: 'now' }, (entries) =>
    mails.encode(entries.map(({ stream: to }) => ({ type: 'mail', stream: 'mails', value: { to } }))),
  );
}
