/** Each test provokes an error of `rlog import`, does what the error advises, and checks the result. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { serveMaster } from '#tests/support/http/master-service';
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

describe('the advice for an id that the log has with other content', () => {
  const [FIRST, SECOND] = [{ n: 1 }, { n: 2, t: 'a' }];
  const texts = (...events) => events.map((event) => JSON.stringify(event));

  it('adds an exported entry under another id', async () => {
    await log.append('old', { id: 'b' });
    const input = (id) => ndjson({ id: 'a', message: 'a' }, { id, message: 'b' });
    expect(await imported(input('b'))).toMatchObject(
      refusal(/line 2: .*Only if it is a different event, give it another "id"/),
    );
    expect(await imported(input('c'))).toMatchObject({ code: 0 });
    expect(await messages()).toEqual(['old', 'a', 'b']);
  });

  it('completes an input that uses the id twice, once that is corrected', async () => {
    expect(await imported(ndjson(FIRST, { ...SECOND, n: 1 }), '--id-field n')).toMatchObject(
      refusal(/twice, correct it/),
    );
    expect(await imported(ndjson(FIRST, SECOND), '--id-field n')).toMatchObject({ code: 0 });
    expect(await messages()).toEqual(texts(FIRST, SECOND));
  });

  it.each([
    ['--id-field n', 'use the same field options', 2],
    ['--raw --resume', 'Use the same field options', 2],
    ['--raw --resume', 'use the same options', 3],
  ])('continues an earlier import with %s after "%s"', async (options, advice, firstKept) => {
    await imported(ndjson(SECOND), options);
    await log.append('other', { w: 'majority' });
    if (firstKept > 2) await rlog(['trim', '2', '--yes']);
    expect(await imported(ndjson(SECOND, FIRST), `${options} --type-field t --type none`)).toMatchObject(
      refusal(advice),
    );
    expect(JSON.parse((await imported(ndjson(SECOND, FIRST), `${options} --json`)).out)).toMatchObject({ repeated: 1 });
    expect((await messages()).slice(-2)).toEqual(['other', ...texts(FIRST)]);
  });

  it('adds only the new events, if the earlier ones were trimmed', async () => {
    await imported(ndjson(FIRST), '--raw');
    await rlog(['trim', '2', '--yes']);
    const options = '--type-field t --type none';
    expect(await imported(ndjson(FIRST, SECOND), options)).toMatchObject(
      refusal(/import only the events that are new/),
    );
    expect(await imported(ndjson(SECOND), options)).toMatchObject({ code: 0 });
    expect(await messages()).toEqual(texts(SECOND));
  });

  it("stores no event twice, if the id is another source's", async () => {
    await log.append('foreign', { id: '2' });
    const refused = await imported(ndjson(FIRST, SECOND), '--id-field n');
    expect(refused).toMatchObject(
      refusal(/line 2: .*another source, import the events from this one on with a new --id-prefix/),
    );
    expect(await imported(ndjson(SECOND), '--id-field n --id-prefix b-')).toMatchObject({ code: 0 });
    expect(await messages()).toEqual(['foreign', ...texts(FIRST, SECOND)]);
  });

  it('stores all events again with a new prefix', async () => {
    await imported(ndjson(SECOND), '--raw --id-prefix a-');
    const refused = await imported(ndjson(SECOND), '--type-field t --id-prefix a-');
    expect(refused).toMatchObject(refusal(/a new --id-prefix to store all events again/));
    expect(await imported(ndjson(SECOND), '--type-field t --id-prefix b-')).toMatchObject({ code: 0 });
    expect((await stored()).map(({ type }) => type)).toEqual([undefined, 'a']);
  });
});

describe('the advice for an entry that is too large', () => {
  const LARGE = { id: 'b', message: 'x'.repeat(100_000) };
  const INPUT = ndjson({ id: 'a', message: 'a' }, LARGE, { id: 'c', message: 'c' });

  it.each([
    ['', 'give this log the limits of the source', { messageBytesMax: 2 ** 17, bodyBytesMax: 2 ** 17 }],
    ['--raw', 'Raise MAX_MESSAGE_BYTES', { messageBytesMax: 2 ** 17, bodyBytesMax: 2 ** 16 }],
  ])('completes the import with %j after "%s"', async (options, advice, limits) => {
    expect(await imported(INPUT, options)).toMatchObject(refusal(advice));
    const raised = await serveMaster(master.node, { defaultWriteConcern: 1, ...limits });
    const args = ['import', FILE, '--json', '--resume', '--url', raised.url, ...options.split(' ').filter(Boolean)];
    const { code, out } = await runRlog(args, {}).finally(() => raised.stop());
    expect([code, out]).toEqual([0, '{"entries":3,"repeated":1,"last":3}\n']);
  });

  it('completes the import without that event', async () => {
    expect(await imported(INPUT, '--raw')).toMatchObject(refusal(/line 2: .*remove that event/));
    const { out } = await imported(INPUT.replace(ndjson(LARGE), ''), '--raw --json --resume');
    expect(JSON.parse(out)).toEqual({ entries: 2, repeated: 1, last: 2 });
  });
});

describe.each([['append'], ['import', '--raw']].map((args) => [args]))('the advice of %j on an encoding', (args) => {
  const TEXT = '"a"\n"é"\n';
  const piped = (bytes) => rlog(args, { input: Readable.from([bytes]) });
  const shell = (command, input) => execFileSync('sh', ['-c', command], { input });

  /** `rlog append` resumes by the command in its error, and `rlog import` is run again with `--resume`. */
  function resumed(refused, bytes) {
    writeFileSync(FILE, bytes);
    return args[0] === 'append' ? follow(refused) : rlog([...args, '--resume'], { input: Readable.from([bytes]) });
  }

  it.each([
    ['Windows-1252', Buffer.from(TEXT, 'latin1'), /with (iconv .*?);/],
    ...(args[0] === 'append'
      ? [['lines that end with CR', Buffer.from(TEXT.replaceAll('\n', '\r')), /with (tr .*?);/]]
      : []),
  ])('names a program that converts %s', async (_, bytes, program) => {
    const refused = await piped(bytes);
    expect(refused).toMatchObject(refusal(program));
    expect(await resumed(refused, shell(program.exec(refused.complaints)[1], bytes))).toMatchObject({ code: 0 });
    expect(await messages()).toEqual(['"a"', '"é"']);
  });

  it('leaves the lines alone that are UTF-8 already', async () => {
    const [valid, invalid] = [Buffer.from('"é"\n'), Buffer.from('"ö"\n', 'latin1')];
    const refused = await piped(Buffer.concat([valid, invalid, valid]));
    expect(refused).toMatchObject(refusal(/line 2 is not UTF-8: convert such lines/));
    const converted = shell(/with (iconv .*?);/.exec(refused.complaints)[1], invalid);
    expect(await resumed(refused, Buffer.concat([valid, converted, valid]))).toMatchObject({ code: 0 });
    expect(await messages()).toEqual(['"é"', '"ö"', '"é"']);
  });

  it('asks for UTF-8 in place of UTF-16 without a byte order mark', async () => {
    const refused = await piped(Buffer.from(TEXT, 'utf16le'));
    expect(refused).toMatchObject(refusal(/a NUL on line 1: .*decompress.*save it as UTF-8/));
    expect(await resumed(refused, Buffer.from(TEXT))).toMatchObject({ code: 0 });
    expect(await messages()).toEqual(['"a"', '"é"']);
  });
});

describe('the remedies that an error names besides its command', () => {
  it.each([
    ['--drop-unknown', '--drop-unknown', { extra: 1 }, [undefined]],
    ['--rename-stream OLD=NEW', '--rename-stream a=b=c', { stream: 'a=b' }, ['c']],
    ['--skip-stream NAME', '--skip-stream a=b', { stream: 'a=b' }, []],
  ])('include %s', async (advice, options, fields, streams) => {
    const input = ndjson({ id: 'a', message: 'm', ...fields });
    expect(await imported(input)).toMatchObject(refusal(advice));
    expect(await imported(input, options)).toMatchObject({ code: 0 });
    expect((await stored()).map(({ stream }) => stream)).toEqual(streams);
  });
});

it('the advice to renumber completes an import whose earlier entries are stored', async () => {
  await log.append('old', { stream: 'b' });
  const input = ndjson(
    { id: 'a1', stream: 'a', version: 1, part: [1, 2], message: 'a1' },
    { id: 'p', stream: 'mailer', version: 1, part: [2, 2], position: 1, message: '{}' },
    { id: 'b1', stream: 'b', version: 1, message: 'b1' },
  );
  const refused = await follow(await imported(input));
  expect(refused).toMatchObject(refusal(/line 3: .*--drop-positions --renumber\n$/));
  expect(await follow(refused)).toMatchObject({ code: 0 });
  expect(await messages()).toEqual(['old', 'a1', '{}', 'b1']);
});

it('the advice for piped input is also given with --json, and takes the same input', async () => {
  const input = ['{"n":1}'];
  const { advice } = JSON.parse((await rlog(['import', '--json'], { input })).complaints);
  const [, command] = /pipe the same input to: rlog (.*)$/.exec(advice);
  expect(await runRlog(command.split(' '), { input })).toMatchObject({ code: 0 });
  expect(await messages()).toEqual(input);
});

it('the advice does not show the token', async () => {
  const { complaints } = await imported('{}', '--token secret-secret-secret');
  expect([complaints.includes('secret'), complaints.includes('--token')]).toEqual([false, true]);
});

it('the advised --raw command asks for the field that --skip-stream needs, and then stores the rest', async () => {
  const events = ndjson({ owner: 'kept' }, { owner: 'skipped' });
  const { complaints } = await imported(events, '--skip-stream skipped');
  const [, options] = /(--skip-stream skipped) --url \S+ --raw\n$/.exec(complaints);
  expect((await imported(events, `${options} --raw`)).complaints).toContain('--skip-stream needs --stream-field');
  expect(await imported(events, `${options} --raw --stream-field owner`)).toMatchObject({ code: 0 });
  expect(await stored()).toMatchObject([{ stream: 'kept' }]);
});

it('an import that meets expired ids adds only the rest once the advised lines are removed', async () => {
  await replaceMaster({ SECONDARIES: '', ID_RETENTION: '2' });
  const unit = [1, 2, 3, 4].map((at) => ({ id: `u${at}`, message: 'old', part: [at, 4] }));
  const lines = [...unit, { id: 'n', message: 'new' }];
  await imported(ndjson(...unit), '--w majority');
  await rlog(['trim', '5', '--yes']);
  const { complaints } = await imported(ndjson(...lines));
  const [, last] = /remove its lines .* up to and including the entry on line (\d+)/.exec(complaints);
  expect(await imported(ndjson(...lines.slice(Number(last))))).toMatchObject({ code: 0 });
  expect(await stored()).toMatchObject([{ seq: 5, message: 'new' }]);
});
