/**
 * Asks the real routes of one disk store twice, with the filter index and without it, while the log goes
 * through a random history. The reads are also compared with the model.
 */
import Router from '@koa/router';
import { createHttpApp } from '#http/app';
import { addReadingRoutes } from '#http/reading/routes';
import { StoreReader } from '#http/reading/store-reader';
import { isBookkeeping } from '#protocol/bookkeeping';
import { beyondCiSample } from '#tests/support/ci-sample';
import { EventParser } from '#tests/support/http/event-stream';
import { HttpService, LogLines } from '#tests/support/http/http-service';
import { HEADERS, IndexedLog, PREFIXES, TYPES } from '#tests/unit/shared/storage/disk/indexes/filters/indexed-log';

const FIRST_SEED = Number(process.env.SIM_SEED ?? 1);
const ROUNDS = 14;

function serve(log, hasIndex) {
  const { store } = log;
  const position = () => {
    const { lastSeq: head, identity, lastEpoch: epoch } = store.opened;
    return { first: log.first, lastInput: log.first - 1, head, commit: head, epoch, log: identity, logHead: head };
  };
  const reader = new StoreReader(store, store.opened, position);
  if (!hasIndex) Object.defineProperty(reader, 'filters', { value: undefined });
  return HttpService.start(({ stopping }) => {
    const router = new Router();
    addReadingRoutes(router, { reader, stopping });
    return createHttpApp({ logger: new LogLines().logger, router, stopping });
  });
}

async function change(log) {
  const { below, pick, store } = log;
  const committed = Math.max(store.opened.seqAt(store.hardState.commit), 1);
  const kind = pick(['append', 'append', 'trickle', 'trim', 'truncate', 'restart', 'damage']);
  if (kind === 'trim') await log.trim(log.first + 1 + below((log.entries.length - log.first) / 3), below(2) === 0);
  if (kind === 'truncate') await log.truncateAfter(Math.max(committed, log.entries.length - below(3_000)));
  if (kind === 'damage' && log.files.length > 0) {
    const path = pick(log.files);
    for (let flips = 0; flips < 4; flips += 1)
      log.fileSystem.flipBit(path, below(log.fileSystem.sizeOf(path)), below(8));
  }
  if (kind === 'restart') {
    await store.close();
    log.fileSystem = log.fileSystem.afterCrash(pick(['kill', 'power loss']), log.random);
    await log.open();
  }
  for (let count = kind === 'trickle' ? 12 : 1; count > 0; count -= 1) {
    await log.append(1 + below(kind === 'append' ? 6_000 : 300));
    await log.index(pick([0, 1, 100, 100]), count % 4 === 0 ? 'idle' : 'busy');
  }
}

function randomFilter({ below, pick }) {
  const some = (name, values) => Array.from({ length: pick([1, 1, 2]) }, () => [name, pick(values)]);
  const kinds = [some('prefix', PREFIXES), some('type', TYPES), some('header', HEADERS)];
  const chosen = below(3) === 0 ? kinds.toSpliced(below(3), below(2)) : [pick(kinds)];
  return new URLSearchParams([...chosen.flat(), ['positions', pick(['true', 'false'])]]);
}

function matches(filter, entry) {
  const isAny = (values, test) => values.length === 0 || values.some(test);
  const headers = Object.groupBy(filter.getAll('header'), (pair) => pair.split(':')[0]);
  return (
    isAny(filter.getAll('prefix'), (prefix) => entry.stream?.startsWith(prefix)) &&
    isAny(filter.getAll('type'), (type) => entry.type === type) &&
    Object.entries(headers).every(([name, pairs]) => pairs.includes(`${name}:${entry.headers?.[name]}`)) &&
    (filter.get('positions') === 'true' || !isBookkeeping(entry))
  );
}

/** Follows the links of at most five pages. */
async function itemsOf(service, path) {
  const items = [];
  for (let next = path, pages = 0; next !== undefined && pages < 5; pages += 1) {
    const { status, text, headers } = await service.ask({ path: next });
    expect([next, status]).toEqual([next, 200]);
    items.push(JSON.parse(text));
    next = /<(.+)>/.exec(String(headers.link))?.[1];
  }
  return items.flat();
}

/** Returns the seqs that a tail sends up to the head, and its last progress. */
async function tailOf(service, query, head) {
  const { body } = await fetch(`${service.url}/messages?${query}`, { headers: { Accept: 'text/event-stream' } });
  const [parser, seqs] = [new EventParser(), []];
  for await (const text of body.pipeThrough(new TextDecoderStream()))
    for (const { type, data } of parser.feed(text)) {
      const { seq, input } = JSON.parse(data);
      if (type !== 'progress') seqs.push(seq);
      if (seq === head) return { seqs, input };
    }
  throw new Error('the tail has ended');
}

async function exactLags(service) {
  for (let requests = 0; requests < 100; requests += 1) {
    const { text, headers } = await service.ask({ path: '/consumers' });
    const consumers = JSON.parse(text);
    if (headers['rlog-incomplete'] === undefined && consumers.every(({ lagExact, trimmed }) => lagExact || trimmed))
      return consumers.filter(({ trimmed }) => !trimmed).map(({ name, lag }) => [name, lag]);
  }
  throw new Error('the lags do not become exact');
}

async function compare(log, indexed, scanned) {
  const { below, pick, entries } = log;
  const head = entries.length;
  const randomSeq = () => log.first + below(head - log.first + 1);
  for (let count = 0; count < 6; count += 1) {
    const filter = randomFilter(log);
    const [order, limit, from] = [pick(['asc', 'desc']), pick([1, 7, 300, 100_000]), randomSeq()];
    const range = order === 'asc' ? entries.slice(from - 1) : entries.slice(log.first - 1, from).reverse();
    const path = `/messages?committed=true&${filter}&order=${order}&limit=${limit}&from=${from}`;
    const expected = range.filter((entry) => matches(filter, entry)).slice(0, 5 * limit);
    expect([path, JSON.stringify(await itemsOf(indexed, path))]).toEqual([path, JSON.stringify(expected)]);
  }
  for (let count = 0; count < 3; count += 1) {
    const query = `committed=true&${randomFilter(log)}&from=${randomSeq()}`;
    expect([query, await tailOf(indexed, query, head)]).toEqual([query, await tailOf(scanned, query, head)]);
    const prefixes = pick(['', `&prefix=${pick(PREFIXES)}`, `&prefix=${pick(PREFIXES)}&prefix=${pick(PREFIXES)}`]);
    const path = `/streams?committed=true&limit=${pick([2, 30, 200])}&at=${randomSeq()}${prefixes}`;
    expect([path, await itemsOf(indexed, path)]).toEqual([path, await itemsOf(scanned, path)]);
  }
  expect(await exactLags(indexed)).toEqual(await exactLags(scanned));
}

test.each([0, 1, ...beyondCiSample(2, 3, 4, 5, 6, 7, 8, 9)])('history %i has the same answers', async (number) => {
  const log = await IndexedLog.create(FIRST_SEED + number);
  await log.append(5_000);
  let narrowed = 0;
  for (let round = 0; round < ROUNDS; round += 1) {
    await change(log);
    const { propose } = log.store.filters;
    const spy = jest.spyOn(log.store.filters, 'propose').mockImplementation(async function (range, search) {
      const proposal = await propose.call(this, range, search);
      if (proposal.seqs !== null && Math.abs(proposal.reached - range.from) > 1_000) narrowed += 1;
      return proposal;
    });
    const services = [await serve(log, true), await serve(log, false)];
    await compare(log, ...services).finally(() => Promise.all(services.map((service) => service.stop())));
    spy.mockRestore();
  }
  expect(narrowed).toBeGreaterThan(3 * ROUNDS);
});
