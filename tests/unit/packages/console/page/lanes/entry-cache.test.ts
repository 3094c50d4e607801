/** Which entries are fetched, and when again. */
import { type Entry, Refusal } from '#console/model/source';
import { EntryCache } from '#console/page/lanes/entry-cache';

const NODE = { id: 'secondary-1', epoch: 1, commit: 100, applied: 100 };

function entry(seq: number, message = `message ${seq}`): Entry {
  return { seq, epoch: 1, id: `id ${seq}`, ts: 0, message };
}

function cacheOf(answer: (from: number) => readonly Entry[] | Refusal) {
  const asked: number[] = [];
  let news = 0;
  const source = {
    entries: async (_: string, from: number) => {
      asked.push(from);
      const entries = answer(from);
      if (entries instanceof Refusal) throw entries;
      return entries;
    },
  };
  return { cache: new EntryCache(source, () => (news += 1)), asked, news: () => news };
}

/** Lets the answers in. */
const answered = () => new Promise((resolve) => setImmediate(resolve));

test('neighbours are fetched once, and told when they are there', async () => {
  const { cache, asked, news } = cacheOf((from) => [entry(from), entry(from + 1)]);
  expect([cache.get(NODE, 33), cache.get(NODE, 34)]).toEqual([undefined, undefined]);
  await answered();
  expect(news()).toBe(1);
  expect([cache.get(NODE, 33)?.seq, cache.get(NODE, 34)?.seq]).toEqual([33, 34]);
  expect(asked).toEqual([33]);
});

test('an entry that is not committed is forgotten with its epoch, a committed one stays', async () => {
  const { cache, asked } = cacheOf((from) => [entry(from)]);
  const young = { ...NODE, commit: 0 };
  cache.get(NODE, 1);
  cache.get(young, 65);
  await answered();
  const later = { ...young, epoch: 2 };
  expect(cache.get(later, 1)?.seq).toBe(1);
  expect(cache.get(later, 65)).toBeUndefined();
  expect(asked).toEqual([1, 65, 65]);
});

test('a truncation drops even entries that were shown as committed', async () => {
  const { cache } = cacheOf((from) => [entry(from)]);
  cache.get(NODE, 1);
  await answered();
  expect(cache.get({ ...NODE, truncated: { from: 1, to: 1 } }, 1)).toBeUndefined();
});

test('what a node does not have is asked for again only when its log has grown', async () => {
  const { cache, asked } = cacheOf(() => new Refusal('no answer', 'unreachable'));
  cache.get(NODE, 1);
  await answered();
  cache.get(NODE, 1);
  cache.get(NODE, 101);
  expect(asked).toEqual([1]);
  cache.get({ ...NODE, applied: 101 }, 1);
  expect(asked).toEqual([1, 1]);
});

test('long messages push the oldest ones out', async () => {
  const { cache, asked } = cacheOf((from) => [entry(from, 'x'.repeat(5_000_000))]);
  cache.get(NODE, 1);
  await answered();
  cache.get(NODE, 33);
  await answered();
  expect(cache.get(NODE, 33)).toBeDefined();
  expect(cache.get(NODE, 1)).toBeUndefined();
  expect(asked).toEqual([1, 33, 1]);
});

test('a committed entry is fetched again once its node has erased entries', async () => {
  const messages = ['secret', ''];
  const { cache } = cacheOf((from) => [entry(from, messages.shift())]);
  cache.get(NODE, 1);
  await answered();
  const erased = { ...NODE, storage: { logBytes: 1, disk: null, rewrites: 1 } };
  expect([cache.get(NODE, 1)?.message, cache.get(erased, 1)]).toEqual(['secret', undefined]);
  await answered();
  expect(cache.get(erased, 1)?.message).toBe('');
});
