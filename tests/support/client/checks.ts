/** Check lines, and the versions in bulk receipts. */
import { all, type Target, toolsFor, WRONG_ANSWERS } from './target';

const check = (stream: string, expectedVersion: number) => ({ stream, expectedVersion, check: true as const });
const to = (stream: string, id?: string) => ({ stream, message: 'x', id });

export function checks(target: Target) {
  const { fill, stored, misinformed } = toolsFor(target);
  const alone = (lines) => target.log.appendMany(lines);
  const gathered = (lines) => Promise.all([target.log.appendMany(['neighbour']), alone(lines)]).then(([, end]) => end);
  const written = (lines) => target.log.writer().appendMany(lines);

  describe.each(Object.entries({ alone, gathered, written }))('%s', (name, append) => {
    const [a, b] = [`check-a-${name}`, `check-b-${name}`];

    it('guards a unit without becoming an entry', async () => {
      await fill(a, '1');
      const receipt = await append([check(a, 1), to(b), check(b, 1), to(b, b), check(b, 2)]);
      expect(receipt).toMatchObject({ count: 2, last: receipt.first + 1, id: b });
      expect(receipt.versions).toEqual({ [b]: 2 });
      const entries = await all(target.log.read({ stream: b, linearizable: true }));
      expect(entries.map(({ part }) => part?.join('/'))).toEqual(['1/2', '2/2']);
      expect(await stored(a)).toEqual(['1']);
    });

    it('names the first line that fails, counting checks', async () => {
      const c = `check-c-${name}`;
      const conflict = { name: 'ConflictError', stream: c, stored: false };
      const late = [check(c, 0), to(c, c), check(c, 0), { ...to(c, 'other'), expectedVersion: 7 }];
      await expect(append(late)).rejects.toMatchObject({ ...conflict, line: 3, version: 1, ids: [c, 'other'] });
      const early = [check(c, 0), { ...to(c), expectedVersion: 7 }, check(c, 9)];
      await expect(append(early)).rejects.toMatchObject({ ...conflict, line: 2, version: 0 });
      await expect(append(['plain', check(c, 1)])).rejects.toMatchObject({ ...conflict, line: 2, seq: 0 });
      expect(await stored(c)).toEqual([]);
    });

    it('repeats a stored unit, with its versions, after the checked stream has moved', async () => {
      const [d, e] = [`check-d-${name}`, `check-e-${name}`];
      const unit = [check(d, 0), to(e, `${e}-1`), to('constructor', `${e}-2`), to(e, `${e}-3`)];
      const { versions } = await append(unit);
      expect(versions).toEqual({ [e]: 2, constructor: (await stored('constructor')).length });
      await Promise.all([fill(d, 'moved'), fill(e, 'moved')]);
      expect(await append(unit)).toMatchObject({ repeated: true, count: 3, versions });
    });

    it.each([
      [[check('s', 0)], 'only checks'],
      [['x', { ...check('s', 0), message: 'x' }], 'line 2: message: is not for a check'],
      [['x', { ...check('s', 0), id: 'x' }], 'line 2: id: is not for a check'],
      [[{ ...check('s', 0), check: false }, 'x'], 'line 1: check: must be true'],
      [['x', { stream: 's', check: true }], 'line 2: expectedVersion: must be given'],
      [['x', check('no name', 0)], 'line 2: stream: must have'],
    ])('refuses %j', async (lines, cause) => {
      await expect(append(lines)).rejects.toMatchObject({ status: 400, message: expect.stringContaining(cause) });
    });
  });

  it('holds over the steps of a large unit, and counts among its streams', async () => {
    const checksOf = (count: number) => Array.from({ length: count }, (_, at) => check(`unwritten-${at}`, 0));
    const lines = Array(1_100).fill(to('check-large'));
    await expect(alone([to('check-large'), ...checksOf(1_000)])).rejects.toMatchObject({
      problem: { streamsMax: 1_000 },
    });
    await expect(alone([...lines, check('check-large', 0)])).rejects.toMatchObject({ line: 1_101, version: 1_100 });
    expect(await alone([...lines, ...checksOf(999)])).toMatchObject({ versions: { 'check-large': 1_100 } });
  });

  it('gives the versions after a lost answer', async () => {
    const log = misinformed('check-lost', WRONG_ANSWERS[0][1]);
    const receipt = await log.appendMany([check('check-lost', 0), to('check-lost')]);
    expect(receipt).toMatchObject({ repeated: true, versions: { 'check-lost': 1 } });
  });

  it.each([
    ['', 'application/json'],
    ['?atomic=false', 'application/x-ndjson'],
    ['?atomic=lines', 'application/x-ndjson'],
  ])('is refused as an append of its own: %s', async (query, type) => {
    const init = { method: 'POST', headers: { 'Content-Type': type }, body: JSON.stringify(check('s', 0)) };
    const response = await fetch(`${await target.masterUrl()}/messages${query}`, init);
    const errors = [{ path: 'check', message: expect.stringContaining('atomic bulk append') }];
    expect(await response.json()).toMatchObject({ status: 400, errors });
  });
}
