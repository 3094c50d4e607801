/** `rlog import --raw` of files that begin alike, and with a field option that misses. */
import { writeFileSync } from 'node:fs';
import { PassThrough, Readable } from 'node:stream';
import { writeGrants } from '#tests/support/grants';
import { runRlog } from '#tests/support/run-rlog';
import {
  FILE,
  follow,
  imported,
  log,
  master,
  messages,
  ndjson,
  refusal,
  replaceMaster,
  rlog,
  stored,
} from './importing';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

/** Each letter is an event in the stream of that letter. */
const file = (letters: string): string => ndjson(...[...letters].map((letter) => ({ s: `t.${letter}` })));
const letters = async (): Promise<string> => (await messages()).map((text) => /t\.(.)/.exec(text)?.[1] ?? '-').join('');
const OTHER_FILE = refusal(/line \d+ differs from entry \d+.*--id-prefix/);
const AMBIGUOUS = refusal(/nothing new was stored.*--resume.*--id-prefix/);

describe.each(['--raw', '--raw --stream day', '--stream-field s', '--raw --id-prefix=p-'])('with %s,', (options) => {
  it.each([
    ['ab', 'ac'],
    ['abcdefg', 'abcdex'],
  ])('after %s, the file %s is refused, and then stored whole by the advice', async (first, second) => {
    await imported(file(first), options);
    const refused = await imported(file(second), options);
    expect([refused, await letters()]).toMatchObject([OTHER_FILE, first]);
    for (const _run of ['first', 'repeated']) expect(await follow(refused)).toMatchObject({ code: 0 });
    expect(await letters()).toBe(first + second);
  });

  it.each([
    ['a', 'ab'],
    ['a', 'aa'],
    ['abcde', 'abcdefg'],
    ['ab', 'a'],
    ['abcdefg', 'abc'],
  ])('after %s, the file %s is ambiguous, and is stored whole by the advice', async (first, second) => {
    await imported(file(first), options);
    await log.append('other', { stream: 'day' });
    const refused = await imported(file(second), options);
    expect([refused, await letters()]).toMatchObject([AMBIGUOUS, `${first}-`]);
    for (const _run of ['first', 'repeated']) expect(await follow(refused)).toMatchObject({ code: 0 });
    expect(await imported(file(first), options)).toMatchObject({ code: 0 });
    expect(await letters()).toBe(`${first}-${second}`);
  });

  it('a bad line is corrected, and the advice continues the import', async () => {
    const stopped = await imported(`${file('ab')}{\n`, options);
    writeFileSync(FILE, `${file('abc')}{\n`);
    const stoppedAgain = await follow(stopped);
    writeFileSync(FILE, file('abcd'));
    expect([await follow(stoppedAgain), await letters()]).toMatchObject([{ code: 0 }, 'abcd']);
  });

  it('does not advise --resume for a bad line after the events of another file', async () => {
    await imported(file('a'), options);
    const { code, complaints } = await imported(`${file('a')}{\n`, options);
    expect([code, complaints.includes('--resume')]).toEqual([1, false]);
  });

  it('with --resume, one file is repeated, shortened and extended among the entries of other writers', async () => {
    for (const content of ['ab', 'ab', 'a', 'abc', 'abcd']) {
      expect(await imported(file(content), `${options} --resume`)).toMatchObject({ code: 0 });
      await log.append('other', { stream: 'day' });
    }
    expect(await letters()).toBe('ab---c-d-');
    const refused = await imported(file('abx'), `${options} --resume`);
    expect([refused, refused.complaints.includes('--resume')]).toMatchObject([OTHER_FILE, false]);
  });
});

it.each([
  ['abcx', OTHER_FILE],
  ['abcde', AMBIGUOUS],
  ['abc', AMBIGUOUS],
])('refuses the pipe %s, whose shared events arrive one by one', async (second, refused) => {
  await imported(file('abcd'), '--raw');
  const input = Readable.from([...second].map((letter) => Buffer.from(file(letter))));
  expect([await rlog(['import', '--raw'], { input }), await letters()]).toMatchObject([refused, 'abcd']);
});

it('an interrupted import prints the command that continues it', async () => {
  const interrupt = new AbortController();
  const input = new PassThrough();
  input.write(file('ab'));
  const progress = (text) => text === '2 entries stored' && interrupt.abort();
  const { code, complaints } = await rlog(['import', '--raw'], { input, progress, signal: interrupt.signal });
  const [, args] = /pipe the same input to: rlog (.*)\n$/.exec(complaints);
  const continued = await runRlog(args.split(' '), { input: Readable.from([Buffer.from(file('abc'))]) });
  expect([code, continued.code, await letters()]).toEqual([1, 0, 'abc']);
});

it.each(['', '--resume'])('events with ids of their own are extended with "%s"', async (option) => {
  for (const content of ['ab', 'a', 'abc'])
    expect(await imported(file(content), `--id-field s ${option}`)).toMatchObject({ code: 0 });
  expect(await letters()).toBe('abc');
});

it('extends either of two files that an earlier release has both stored', async () => {
  await imported(file('ac'), '--raw');
  const [a, c] = await stored();
  await replaceMaster(undefined);
  await imported(file('ab'), '--raw');
  await log.append(c.message, { id: c.id });
  expect(await stored()).toMatchObject([{ id: a.id }, {}, { id: c.id }]);
  for (const content of ['abd', 'ace'])
    expect(await imported(file(content), '--raw --resume')).toMatchObject({ code: 0 });
  expect(await letters()).toBe('abcde');
});

it('tells a skipped event from another file', async () => {
  await imported(file('ab'), '--stream-field s');
  expect(await imported(file('axc'), '--stream-field s --skip-stream t.x')).toMatchObject(OTHER_FILE);
  expect(await imported(file('ax'), '--stream-field s --skip-stream t.x')).toMatchObject(AMBIGUOUS);
  expect(await imported(file('ab'), '--stream-field s --skip-stream t.b')).toMatchObject({ code: 0 });
  expect(await imported(file('abc'), '--stream-field s --skip-stream t.b --resume')).toMatchObject({ code: 0 });
});

it.each(['--raw', '--raw --stream day'])('with %s, stops even if a trim has removed the evidence', async (options) => {
  await imported(file('abc'), options);
  await rlog(['trim', '2', '--yes']);
  expect(await imported(file('ax'), options)).toMatchObject(OTHER_FILE);
  await rlog(['trim', '3', '--yes']);
  expect(await imported(file('ax'), options)).toMatchObject(AMBIGUOUS);
  expect(await imported(file('abc'), options)).toMatchObject({ code: 0 });
});

it('needs no majority to compare two files', async () => {
  const confirmRead = jest.spyOn(master.node, 'confirmRead');
  expect(await imported(file('ab'), '--raw')).toMatchObject({ code: 0 });
  expect(await imported(file('ac'), '--raw')).toMatchObject(OTHER_FILE);
  expect(confirmRead).not.toHaveBeenCalled();
});

it('searches the streams of a restricted grant', async () => {
  const grants = writeGrants({ team: { tokens: ['team-1'], append: ['t.'] } });
  await replaceMaster({ SECONDARIES: '', API_TOKEN: 'admin', GRANTS_FILE: grants });
  const options = '--stream-field s --token team-1';
  for (const content of ['a', 'ab']) {
    expect(await imported(file(content), `${options} --resume`)).toMatchObject({ code: 0 });
    await rlog(['append', 'other', '--token', 'admin']);
  }
  expect(await imported(file('ac'), options)).toMatchObject(OTHER_FILE);
  expect(await imported(file('a'), options)).toMatchObject(AMBIGUOUS);
});

describe.each(['stream', 'type'])('--%s-field with a fallback', (field) => {
  it.each([
    ['streamID', { streamId: 'a' }],
    ['stream_id', { streamId: 'a' }],
    ['streamId', { '\ufeffstreamId': 'a' }],
    ['meta.id', { Meta: { 'id\u200b': 'a' } }],
  ])('stops if %s misses %j, and the advice corrects it', async (path, event) => {
    const refused = await imported(ndjson(event), `--${field}-field ${path} --${field} other`);
    expect([refused, await stored()]).toMatchObject([refusal(/^[ -~]*, but has "[ -~]*\n$/), []]);
    expect(await follow(refused)).toMatchObject({ code: 0 });
    expect(await stored()).toMatchObject([{ [field]: 'a' }]);
  });

  it('counts the events that took it', async () => {
    const input = ndjson({ f: null }, { f: 'a' }, { F: 'a' }, {});
    const { out, complaints } = await imported(input, `--${field}-field f --${field} other --json`);
    expect(JSON.parse(out)).toEqual({ entries: 4, repeated: 0, last: 4, [`${field}Fallbacks`]: 3 });
    expect(complaints).toBe(`3 events had no value for --${field}-field, and took the fallback --${field}.\n`);
  });
});

it('names a rename or a skip that has matched no stream', async () => {
  const { complaints } = await imported(file('a'), '--stream-field s --skip-stream T.* --rename-stream t.a\u200b=b');
  expect(complaints).toMatch(/^--rename-stream "t.a\\u200b" matched no stream.*\n--skip-stream "T.\*" matched no/);
});
