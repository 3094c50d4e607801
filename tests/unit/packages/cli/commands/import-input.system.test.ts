import { writeFileSync } from 'node:fs';
import { PassThrough, Readable } from 'node:stream';
import { eventually } from '#tests/support/eventually';
import { FILE, follow, imported, log, master, messages, ndjson, refusal, rlog, stored } from './importing';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

describe('members that an entry cannot keep', () => {
  const FOREIGN = { id: 'a', message: 'm', streamId: 's-1', Type: 'Paid', metadata: { by: 'ann' } };

  it('are named, and the advice keeps them', async () => {
    const refused = await imported(ndjson(FOREIGN));
    expect(refused).toMatchObject(refusal(/line 1 .*"streamId", "Type", "metadata"; 0 entries.*--drop-unknown/));
    expect(await follow(refused)).toMatchObject({ code: 0 });
    expect(await stored()).toMatchObject([{ message: JSON.stringify(FOREIGN) }]);
  });

  it('are dropped on request, and named once', async () => {
    const refused = await imported(ndjson({ id: '1', message: 'first' }, FOREIGN, { ...FOREIGN, id: 'b' }));
    expect(refused).toMatchObject(refusal(/line 2 .*; 1 entry was stored/));
    const { code, complaints } = await follow(refused);
    expect([code, complaints.match(/"streamId"/g), await messages()]).toEqual([0, ['"streamId"'], ['first', 'm', 'm']]);
  });

  it.each([
    ['"version":3', '"version"'],
    ['"position":3', '"position"'],
    ['"ts":1700000000', '"ts"'],
    ['"seq":"A-7"', '"seq"'],
    ['"status":"paid"', '"status"'],
    ['"w":640', '"w"'],
    ['"__proto__":{"a":1}', '"__proto__"'],
    ['"message":"other"', '"message" twice'],
    ['"\\u0069d":"b"', '"id" twice'],
    ['"headers":{"a":"1","a":"2"}', '"headers.a" twice'],
  ])('include %s', async (member, named) => {
    expect(await imported(`{"id":"a","message":"m",${member}}`)).toMatchObject(refusal(`line 1 .*${named}`));
    expect(await stored()).toEqual([]);
  });

  it('include a time that is not from an export, which only gets a warning', async () => {
    const ran = await imported(ndjson({ id: 'a', message: 'm', ts: '2019-01-01T00:00:00.000Z' }));
    expect(ran).toMatchObject({ code: 0, complaints: expect.stringContaining('"ts"') });
  });

  it('do not include those of exports, reads and receipts', async () => {
    const post = (query, type, body) =>
      fetch(`${master.url}/messages${query}`, { method: 'POST', headers: { 'Content-Type': type }, body });
    const saved = [
      await (await post('', 'application/json', '{"message":"a"}')).text(),
      await (await post('?atomic=false', 'application/x-ndjson', '"b"\n"c"')).text(),
      (await rlog('append d --stream s --type t --header k=v --json'.split(' '))).out,
      (await rlog(['export'])).out,
      (await rlog(['tail', '--json'])).out,
      await (await fetch(`${master.url}/messages`)).text(),
    ];
    const complaints = expect.stringMatching(/^(The input begins at entry .*\n)?$/);
    for (const text of saved) expect(await imported(text, '--json')).toMatchObject({ code: 0, complaints });
    expect(await messages()).toEqual(['a', 'b', 'c', 'd']);
  });
});

describe('foreign events', () => {
  const EVENTS = [
    '{\n    "z": 1.50,\n    "id": 12345678901234567890,\n    "meta": { "stream": "a-1", "kind": "\\u004fpened" }\n  }',
    '{"meta":{"kind":"Paid","stream":7},"id":12345678901234567891,"s":"\\/ \\"}],€"}',
    '{"id":1e3,"meta.stream":"a-1","meta":{"kind":"Closed"}}',
  ];
  const ARRAY = `[\n  ${EVENTS.join(',\n  ')}\n]\n`;

  it('are stored byte for byte, with the named fields', async () => {
    const options = '--stream-field meta.stream --type-field .meta.kind --id-field id';
    expect(await imported(ARRAY, options)).toMatchObject({ code: 0, complaints: '' });
    expect(await stored()).toMatchObject([
      { id: '12345678901234567890', stream: 'a-1', type: 'Opened', message: EVENTS[0] },
      { id: '12345678901234567891', stream: '7', type: 'Paid', message: EVENTS[1] },
      { id: '1e3', stream: 'a-1', version: 2, type: 'Closed', message: EVENTS[2] },
    ]);
  });

  it.each([
    ['an indented array', ARRAY, EVENTS],
    ['an array of other values', '[1.0 , "a]",[2],null\n,"b"]', ['1.0', '"a]"', '[2]', 'null', '"b"']],
    ['indented objects', `${EVENTS[0]}\n${EVENTS[0]}\n`, [EVENTS[0], EVENTS[0]]],
    ['lines', '\ufeff\r\n {"a":1} \r\n\r\n12\r\n{"a":1}', [' {"a":1} ', '12', '{"a":1}']],
    ['entries with an object as message', '{"id":"a","message":{"b":1}}', ['{"id":"a","message":{"b":1}}']],
  ])('in %s are stored by the advice, once', async (_, content, expected) => {
    const refused = await imported(content);
    for (const _run of ['first', 'repeated']) expect(await follow(refused)).toMatchObject({ code: 0 });
    expect(await messages()).toEqual(expected);
  });

  const ROWS = ['["tag",1,{}]', '["tag",2,{"a":[]}]', '[{},"tag",3]'];

  it.each([
    ['a list', `[${ROWS.join(',\n')}]`, '', ROWS],
    ['a file of one row, on request', ROWS[0], '--keep-arrays', [ROWS[0]]],
  ])('that are arrays stay whole in %s', async (_, content, options, expected) => {
    expect(await imported(content, `--raw ${options}`)).toMatchObject({ code: 0, complaints: '' });
    expect(await messages()).toEqual(expected);
  });

  describe.each([
    ['["a",1]\r\n["b",2]\r\n', 2, [], ['["a",1]', '["b",2]'], ['"a"', '1', '"b"', '2']],
    ['[1][2]', 1, [], ['[1]', '[2]'], ['1', '2']],
    ['[{},{}]\n\n[\n{}\n]', 3, [], ['[{},{}]', '[\n{}\n]'], ['{}', '{}', '{}']],
    ['[1]\n[]', 2, [], ['[1]', '[]'], ['1']],
    ['[1]\n2', 2, [], ['[1]', '2'], ['1', '2']],
    [' {} \n[1,2]\n', 2, [' {} '], [' {} ', '[1,2]'], [' {} ', '1', '2']],
    ['{\n}\n[]', 3, ['{\n}'], ['{\n}', '[]'], ['{\n}']],
  ])('in %j are ambiguous', (content, line, before, rows, elements) => {
    it.each([
      ['--keep-arrays', rows],
      ['--split-arrays', elements],
    ])('until %s decides, and are then stored once', async (option, expected) => {
      expect(await imported(content, '--raw')).toMatchObject(refusal(`line ${line} .*ambiguous.*${option}`));
      expect(await messages()).toEqual(before);
      expect(await imported(content, `--raw ${option} --resume`)).toMatchObject({ code: 0 });
      expect(await messages()).toEqual(expected);
    });
  });

  it.each([
    ['[1,2]\nthe end', 'line 2 is not JSON'],
    ['["a",1\n["b",2]\n', 'the input is truncated'],
  ])('in %j are not stored, because "%s"', async (content, cause) => {
    expect(await imported(content, '--raw')).toMatchObject(refusal(new RegExp(`${cause}.*; 0 entries`, 's')));
  });

  it.each(['1,2,3\n', '"a","b"\n', '12:00 {"a":1}\n'])('are not made of the pieces of %j', async (content) => {
    expect(await imported(content, '--raw')).toMatchObject(refusal(/line 1 is not JSON.*; 0 entries/s));
  });

  it.each([
    ['{"x":1}', 'has no field "s" for --stream-field; its fields are "x"'],
    ['{"s":null}', 'has null in the field "s"'],
    ['{"s":{}}', 'has an object in the field "s"'],
    ['{"s":"a/b"}', 'has "a/b" in the field "s", but a stream must have'],
    ['{"s":"a","s":"b"}', 'has the field "s" twice'],
    ['{"s":"a"', 'is not JSON'],
  ])('stop at %s, and a rerun after the fix adds only the rest', async (bad, cause) => {
    const same = '{"s":"a"}';
    const refused = await imported(`${same}\n${same}\n${bad}\n${same}`, '--stream-field s');
    expect(refused).toMatchObject(refusal(`line 3 ${cause}.*; 2 entries were stored`));
    const rerun = await imported(`${same}\n${same}\n{"s":"b"}\n${same}`, '--stream-field s --json --resume');
    expect(JSON.parse(rerun.out)).toEqual({ entries: 4, repeated: 2, last: 4 });
  });

  it('that lack a field get a default by the advice', async () => {
    const refused = await imported(ndjson({ s: 'a' }, {}, { s: null }), '--stream-field s');
    expect(await follow(refused)).toMatchObject({ code: 0 });
    expect((await stored()).map(({ stream }) => stream)).toEqual(['a', 'unknown', 'unknown']);
  });

  it('are counted in an error, because an array may have only one line', async () => {
    expect(await imported('[{"t":"a"},{}]', '--type-field t')).toMatchObject(refusal(/line 1 \(event 2\) has no/));
  });

  it('are stored while a declared list is still open, and once after an interrupt and a trim', async () => {
    const [input, interrupt, progress] = [new PassThrough(), new AbortController(), jest.fn()];
    const running = rlog(['import', '--raw', '--split-arrays'], { input, progress, signal: interrupt.signal });
    input.write('[{},{},');
    await eventually('two are stored', () => expect(progress).toHaveBeenCalledWith('2 entries stored'));
    interrupt.abort();
    expect(await running).toMatchObject(refusal(/2 entries were stored/));
    expect(await rlog(['trim', '2', '--yes'])).toMatchObject({ code: 0 });
    expect(JSON.parse((await imported('[{},{},{}]', '--raw --json --resume')).out)).toEqual({
      entries: 3,
      repeated: 2,
      last: 3,
    });
  });

  it('are stored while an array that is too long for one event is still open', async () => {
    const [input, progress] = [new PassThrough(), jest.fn()];
    const running = rlog(['import', '--raw'], { input, progress });
    input.write(`[{},${' '.repeat(3 * 2 ** 20)}`);
    await eventually('one is stored', () => expect(progress).toHaveBeenCalledWith('1 entry stored'));
    input.end('{}]\n[{}]');
    expect(await running).toMatchObject(refusal(/line 2 .*ambiguous.*2 entries were stored/));
  });

  it('are new in another stream, with another prefix, or after other events', async () => {
    for (const options of ['--stream a', '--stream b', '', '--id-prefix x-'])
      await imported('1\n2', `--raw ${options}`);
    await imported('3\n2', '--raw');
    expect((await messages()).join('')).toBe('1212121232');
  });

  it('are not stored again when a rerun names other fields', async () => {
    await imported('{"t":"a"}', '--raw');
    expect(await imported('{"t":"a"}', '--type-field t')).toMatchObject(refusal(/line 1: .*same field options/));
  });

  it('name the line that reuses an id', async () => {
    const ran = await imported(ndjson({ n: 1 }, { n: 2 }, { n: 1, other: true }, { n: 3 }), '--id-field n');
    expect(ran).toMatchObject(refusal(/line 3: .*2 entries were stored, and the input stopped.*--id-prefix/));
  });

  it.each(['--raw --renumber', '--stream a'])('cannot take %s', async (options) =>
    expect(await imported('{}', options)).toMatchObject({ code: 2 }),
  );
});

describe.each([
  ['an export', ''],
  ['foreign events', '--stream-field stream'],
])('stream names that the log refuses, in %s,', (_, mode) => {
  const NAMES = ['a', '$$account-1', 'a+b', 'a/b', 'a+b', 'ї'.repeat(200), '', 'z'];
  const INPUT = ndjson(...NAMES.map((stream, at) => ({ id: `e${at}`, stream, message: 'm' })));
  const streams = async () => (await stored()).map(({ stream }) => stream);

  it('stop the import, which names the options; the advice gives each a name of its own', async () => {
    const refused = await imported(INPUT, mode);
    expect(refused).toMatchObject(refusal(/line 2 .*"\$\$account-1".*1 entry was.*--rename-stream.*--skip-stream/));
    const { code, complaints } = await follow(refused);
    expect([code, complaints.match(/"a\+b" is renamed to .*/g)]).toEqual([
      0,
      ['"a+b" is renamed to a_b.300273daf0bb, first on line 3.'],
    ]);
    const names = await streams();
    expect([names.length, new Set(names).size, names[1]]).toEqual([8, 7, expect.stringMatching(/^x__account-1\./)]);
  });

  it('are skipped and counted, and a later run adds only them', async () => {
    const { out, complaints } = await imported(INPUT, `${mode} --invalid-streams skip --json`);
    expect([JSON.parse(out).skipped, await streams()]).toEqual([6, ['a', 'z']]);
    expect(complaints).toContain('Omitted 6 entries');
    const rerun = await imported(INPUT, `${mode} --invalid-streams escape --json --resume`);
    expect(JSON.parse(rerun.out)).toEqual({ entries: 8, repeated: 2, last: 8 });
  });

  it('are renamed or skipped by name, like valid ones', async () => {
    const options = '--rename-stream a+b=ab --rename-stream =none --rename-stream z=y --skip-stream $* --skip-stream a';
    expect(await imported(INPUT, `${mode} ${options} --skip-stream ї*`)).toMatchObject(refusal(/line 4 .*"a\/b"/));
    await imported(INPUT, `${mode} ${options} --invalid-streams skip --resume`);
    expect(await streams()).toEqual(['ab', 'ab', 'none', 'y']);
  });
});

it('a skipped stream leaves the rest of a unit atomic, and its events need no other field', async () => {
  const unit = ['a', '$b', 'a'].map((stream, at) => ({ id: `u${at}`, stream, part: [at + 1, 3], message: 'm' }));
  await imported(ndjson(...unit), '--skip-stream $b');
  expect((await stored()).map(({ part }) => part.join())).toEqual(['1,2', '2,2']);
  const ran = await imported('{"s":"$b"}', '--stream-field s --type-field t --id-field i --skip-stream $b');
  expect([ran.code, ran.complaints]).toEqual([0, expect.stringMatching(/Omitted 1 entry of skipped streams.\n$/)]);
});

it.each([
  ['--rename-stream a', 'must be OLD=NEW'],
  ['--rename-stream a=b+c', 'NEW name that must have'],
  ['--rename-stream a=b --rename-stream a=c', 'renames "a" twice'],
  ['--raw --skip-stream a', 'needs --stream-field'],
  ['--keep-arrays', 'needs --raw'],
  ['--split-arrays', 'needs --raw'],
  ['--raw --keep-arrays --split-arrays', 'exclude each other'],
])('%s is wrong use', async (options, said) =>
  expect(await imported('{}', options)).toMatchObject({ code: 2, complaints: expect.stringContaining(said) }),
);

describe('an export', () => {
  const unit = (...texts) => texts.map((message, at) => ({ id: `u${at}`, part: [at + 1, texts.length], message }));
  const position = (version) => ({ id: `p${version}`, stream: 'mailer', version, position: 9, message: '{}' });

  it('is refused at the line of a unit whose id conflicts', async () => {
    await imported(ndjson(...unit('a', 'b', 'c')));
    const changed = ndjson({ id: 'x', message: 'x' }, ...unit('a', 'b', 'other'));
    expect(await imported(changed)).toMatchObject(refusal(/^rlog: line 4: (?!.*1 lines)(?!.*again is safe)/));
    expect(JSON.parse((await imported(changed, '--json')).complaints)).toMatchObject({ line: 2, lines: [4] });
  });

  it.each([
    ['a position', [position(1)]],
    ['a gap in a stream', [{ id: 'a', stream: 's', version: 5, message: 'a' }]],
    ['a partial unit', unit('a', 'b').slice(0, 1)],
  ])('with %s is stored by the advice', async (_, entries) => {
    expect(await follow(await imported(ndjson(...entries)))).toMatchObject({ code: 0 });
    expect(await stored()).toHaveLength(1);
  });

  it('with a unit that the log has in part is stored without "part", as advised', async () => {
    await log.append('a', { id: 'u0' });
    expect(await imported(ndjson(...unit('a', 'b')))).toMatchObject({ ...refusal(/line 1: .*remove "part"/), code: 3 });
    await imported(ndjson(...unit('a', 'b').map(({ id, message }) => ({ id, message }))));
    expect(await messages()).toEqual(['a', 'b']);
  });

  it('without versions has its positions reset, also when it is repeated', async () => {
    const input = ndjson(...[1, 2].map((version) => ({ ...position(version), version: undefined })));
    for (const repeated of [0, 2]) {
      const { out } = await imported(input, '--drop-positions --json');
      expect(JSON.parse(out)).toEqual({ entries: 2, repeated, last: 2 });
    }
    expect(await stored()).toMatchObject([1, 2].map((version) => ({ version, position: 0 })));
  });

  it.each([
    ['', '', 'The input has no entries'],
    ['[]', '--raw', 'The input has no entries'],
    [ndjson(position(1)), '--drop-positions --renumber', 'Omitted 1 entry of consumers'],
    [ndjson({ id: 'a', message: 'a' }), '', 'Skipped 1 entry that the log already had'],
  ])('of %j with "%s" says that it added nothing', async (content, options, said) => {
    await log.append('a', { id: 'a' });
    expect(await imported(content, options)).toMatchObject({ code: 0, complaints: expect.stringContaining(said) });
  });
});

describe('rlog append', () => {
  it.each(['utf8', 'utf16le'])('resumes input in %s by its advice', async (encoding) => {
    const bytes = (second) => Buffer.from(`\ufeffa\n${second}\nc\n`, encoding);
    const refused = await rlog(['append', '--stream', 's'], { input: Readable.from([bytes('x'.repeat(3_000))]) });
    writeFileSync(FILE, bytes('b'));
    expect(await follow(refused)).toMatchObject({ code: 0 });
    expect(await stored()).toMatchObject(['a', 'b', 'c'].map((message) => ({ message, stream: 's' })));
  });

  it('shows the stream by its advice after a conflict', async () => {
    await log.append('first', { stream: 's', w: 'majority' });
    const refused = await rlog(['append', '--stream', 's', '--expect-version', '0'], { input: ['a'] });
    expect(await follow(refused)).toMatchObject({ code: 0, out: expect.stringContaining('first') });
  });
});
