/** `rlog restore SET --until` chooses a chain or refuses, and says what it drops. */
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { NOTICE_HEADER } from '#protocol/erasure';
import { BackedUpLog, damage, pass, texts, useBackedUpLog } from '../backed-up-log';

const log = useBackedUpLog();
const until = (moment, ...more) => log().restore(log().set, '--until', String(moment), ...more);
const now = () => pass(0);

const inStream = (stream, version = 1) => ({ stream, version });
const notice = (stream, version) => ({ stream, version, message: '{}', headers: { [NOTICE_HEADER]: 'true' } });

describe('the chain', () => {
  test('is the newest that holds the moment, so erased entries stay blank', async () => {
    const time = now();
    await log().grow(5);
    await log().erase(1);
    const { chain } = await log().backUp();
    for (const moment of [50, time])
      expect(await until(moment)).toMatchObject({ result: { chain }, messages: ['', ...texts(2, 50)] });
  });

  test('is an earlier one if a later trim has taken entries of that moment, and a purge is reported', async () => {
    const time = now();
    const { chain } = await log().grow(5);
    await log().append(5);
    await log().trim(40, { purge: 40 });
    await log().backUp('--full');
    const result = { chain, undonePurge: 40, dropped: { entries: 10 } };
    for (const moment of [50, time]) expect(await until(moment)).toMatchObject({ result, messages: texts(1, 50) });
    expect(await until(58)).toMatchObject({ result: { missing: { first: 1, last: 39 } }, messages: texts(40, 58) });
  });

  test('reaches beyond its last file while nothing is new', async () => {
    await log().backUp();
    const time = now();
    expect(await until(time)).toMatchObject({ result: { last: 50, backupEnd: { seq: 50 } } });
    pass();
    await log().append(5);
    await log().trim(51);
    await log().backUp('--full');
    const { result, messages } = await until(time);
    expect([result.backupEnd, result.dropped.entries, messages]).toEqual([undefined, 5, texts(1, 50)]);
  });

  test('may be that of a former log, or of the restored one, if the other lacks the moment', async () => {
    const former = await log().backUp();
    await log().replaceWithRestored(log().set, '--until', '9');
    await log().append(2);
    const time = now();
    const { chain } = await log().grow(1);
    expect((await until(20)).result).toMatchObject({ chain: former.chain, dropped: { entries: 30, atLeast: true } });
    expect((await until(time)).result).toMatchObject({ chain, last: 11 });
  });

  test('continues over a force that has lost nothing', async () => {
    await log().backUp();
    await log().beginEpoch({ forced: true });
    expect(await log().grow(1)).toMatchObject({ added: 'increment' });
    const { chain } = await log().backUp('--full');
    expect((await until(20)).result).toMatchObject({ chain, last: 20 });
  });
});

describe('the restore asks for the files', () => {
  const refusal = (cause) => ({ code: 1, error: expect.stringMatching(new RegExp(`${cause}.*Name the files`)) });

  test.each([[[]], [['--same-log']]])('if two logs have the moment, after a restore with %j', async (options) => {
    const early = now();
    const { chain } = await log().grow(5);
    const idle = now();
    pass();
    await log().replaceWithRestored(log().set, '--until', '9', ...options);
    await log().grow(20);
    for (const moment of [5, 20, early, idle]) expect(await until(moment)).toEqual(refusal('two logs'));
    expect((await until(20, '--chain', chain)).result).toMatchObject({ chain, last: 20 });
  });

  test('if a later chain records an erasure that the chain lacks', async () => {
    const { chain } = await log().backUp();
    await log().erase(30);
    await log().trim(25);
    const later = await log().backUp();
    expect(await until(10)).toEqual(refusal('lacks the erasure'));
    expect((await until(31)).messages).toEqual([...texts(25, 29), '', 'text 31']);
    const named = await until(10, '--chain', chain);
    expect(named).toMatchObject({ result: { lacksErasureOf: later.chain }, messages: texts(1, 10) });
    const whole = await log().run('restore', log().set, '--chain', chain, '--data', join(log().folder, 'new'));
    expect(whole.complaints).toContain('records an erasure');
  });

  test.each(['while it ran', 'in its restore'])('if the restored log has erased entries %s', async (when) => {
    const list = join(log().folder, 'list');
    await writeFile(list, '{"seq":1,"id":"id-1"}');
    await log().backUp();
    await log().replaceWithRestored(log().set, '--until', '9', ...(when === 'in its restore' ? ['--erase', list] : []));
    if (when === 'while it ran') await log().erase(1);
    await log().backUp();
    expect(await until(20)).toEqual(refusal('lacks the erasure'));
  });

  test('if a trim has passed the moment before any backup, or the set ends before the seq', async () => {
    await log().backUp();
    await log().append(2);
    const time = now();
    await log().append(5);
    await log().trim(56);
    await log().backUp();
    for (const moment of [52, time, 58]) expect(await until(moment)).toEqual(refusal('no chain holds'));
  });

  test('if a chain from before a force cannot be read, because it may be of another history', async () => {
    const { file } = await log().backUp();
    await log().replaceWithRestored(log().set, '--until', '9', '--same-log');
    await log().grow(20);
    await damage(file, 0.001);
    expect(await until(20)).toEqual(refusal('header is damaged'));
  });

  test('if a later chain cannot be read, because it may record an erasure', async () => {
    await log().backUp();
    await log().trim(25);
    await damage((await log().backUp('--full')).file, 0.001);
    expect(await until(10)).toEqual(refusal('header is damaged'));
  });
});

test('a hole in the chosen chain is an error, even after the moment', async () => {
  await log().backUp();
  const { file } = await log().grow(1);
  await log().grow(1);
  await rm(file);
  expect((await until(10)).error).toContain('has a hole');
});

test('a restore warns of a purge in a later log, and of a restore after its time', async () => {
  const early = now();
  const { chain, file } = await log().grow(5);
  const late = now();
  pass();
  await log().replaceWithRestored(log().set, '--until', '52');
  await log().trim(15, { purge: 15 });
  await log().grow(1);
  expect((await until(10)).result).toMatchObject({ chain, undonePurge: 15 });
  await rm(file);
  expect((await until(late)).result).toMatchObject({ last: 52, laterRestore: expect.any(String) });
  expect((await until(early)).result).not.toHaveProperty('laterRestore');
});

test('--chain names a chain of a set, also as the other commands print it', async () => {
  const { file, chain } = await log().backUp();
  await log().backUp('--full');
  for (const name of [chain, chain.slice(0, 20), `${log().set}${chain}-*`, file])
    expect((await log().restore(log().set, '--chain', name)).result).toMatchObject({ chain });
  for (const name of ['x', '2027', '*'])
    expect((await log().restore(log().set, '--chain', name)).error).toContain('names no single chain');
  expect(await log().run('restore', file, '--chain', 'x', '--data', log().folder)).toMatchObject({ code: 2 });
});

describe('the dropped entries', () => {
  /** The entries 51 to 56. The third only quotes the header of a notice. */
  const ENTRIES = [
    inStream('a'),
    inStream('b'),
    { message: NOTICE_HEADER },
    { ...notice('a', 2), part: [1, 2] },
    { ...inStream('c'), part: [2, 2] },
    notice('b', 2),
  ];
  beforeEach(async () => {
    await log().backUp();
    await log().append(ENTRIES.length, (at) => ENTRIES[at]);
  });

  test.each([
    [49, { entries: 7, streams: 3, notices: 2 }],
    [54, { entries: 3, streams: 3, notices: 2 }],
    [55, { entries: 1, streams: 1, notices: 1 }],
    [56, { entries: 0, streams: 0, notices: 0 }],
  ])('after %i are %j, in a set and in a file', async (seq, dropped) => {
    await log().backUp();
    const file = join(log().folder, 'file');
    await log().run('backup', file);
    expect((await until(seq)).result.dropped).toEqual(dropped);
    expect((await log().restore(file, '--until', String(seq))).result.dropped).toEqual(dropped);
  });

  test('are counted in a sentence, with a warning about the notices', async () => {
    await log().backUp();
    const { out, complaints } = await log().run('restore', log().set, '--until', '50', '--data', `${log().folder}/new`);
    expect(out).toContain('The restore drops 6 entries after seq 50, in 3 streams, with 2 erasure notices among them.');
    expect(complaints).toContain('Without the dropped erasure notices');
    expect((await log().restore(log().set)).result).not.toHaveProperty('dropped');
  });

  test('include those of later chains once, and are a lower bound if those are damaged', async () => {
    await log().trim(20);
    await log().backUp('--full');
    await log().append(1, () => inStream('d'));
    const { file } = await log().backUp('--full');
    const { chain, dropped } = (await until(10)).result;
    expect(dropped).toEqual({ entries: 47, streams: 4, notices: 2 });
    expect((await until(10, '--chain', chain)).result.dropped).toEqual(dropped);
    await damage(file);
    expect((await until(10)).result.dropped).toMatchObject({ entries: 47, atLeast: true });
  });

  test('are a lower bound if a trim has left a gap in the set', async () => {
    await log().trim(56);
    await log().backUp();
    expect((await until(10)).result.dropped).toEqual({ entries: 46, streams: 1, notices: 1, atLeast: true });
  });
});

test('after any history, a restore refuses or gives the entries up to its seq, without an erased one', async () => {
  const step = fc.tuple(fc.constantFrom('append', 'append', 'backup', 'backup', 'full', 'trim', 'erase'), fc.nat(40));
  let restored = 0;
  const property = fc.asyncProperty(fc.array(step, { minLength: 8, maxLength: 16 }), fc.nat(), async (steps, pick) => {
    const own = await BackedUpLog.start();
    const erased = new Set();
    let first = 1;
    for (const [action, size] of [...steps, ['backup']]) {
      if (action === 'append') await own.append(size + 1);
      else if (action === 'backup' || action === 'full') await own.backUp(...(action === 'full' ? ['--full'] : []));
      else if (action === 'erase') {
        const seq = Math.min(first + size, own.lastSeq);
        erased.add(seq);
        await own.erase(seq);
      } else if (first + size + 1 < own.lastSeq) {
        first += size + 1;
        await own.trim(first);
      }
    }
    const seq = 1 + (pick % own.lastSeq);
    const { result, messages, error } = await own.restore(own.set, '--until', String(seq));
    const verified = await own.run('verify', own.set);
    await own.stop();
    expect(verified.code).toBe(0);
    if (error !== undefined) {
      expect([seq < first, error]).toEqual([true, expect.stringContaining('Name the files')]);
      return;
    }
    restored += 1;
    const from = seq - messages.length + 1;
    expect(messages).toEqual(texts(from, seq).map((text, at) => (erased.has(from + at) ? '' : text)));
    expect([result.last, result.dropped.entries]).toEqual([seq, own.lastSeq - seq]);
  });
  await fc.assert(property, { numRuns: 25 });
  expect(restored).toBeGreaterThan(0);
});
