import * as fc from 'fast-check';
import { parseBulkBody } from '#master/http/append/bulk-request';
import { unitsOfNdjson } from '#master/http/append/framings';
import { FakeMaster } from '#tests/support/fakes/master';
import type { HttpService } from '#tests/support/http/http-service';
import { serveMaster } from '#tests/support/http/master-service';
import { runSlices } from '#tests/support/slices';
import { anyCharacter } from '#tests/unit/shared/protocol/odd-strings';

const DEFAULTS = {
  query: {},
  framing: 'separate',
  faults: [],
  headerFaults: [],
  bodyBytesMax: 2 ** 24,
  defaultWriteConcern: 1,
  messageBytesMax: 1_000,
  requestId: 'r',
};
const separately = (body: string) => runSlices(unitsOfNdjson(Buffer.from(body), DEFAULTS, DEFAULTS)).result;
const inBulk = (body: string) => runSlices(parseBulkBody(Buffer.from(body), 1_000));
const entriesIn = (body: string) => (separately(body).takeRuns?.() ?? []).flatMap(({ entries }) => entries);

test('both modes find every message and every bad line, however the file was saved', async () => {
  const line = fc.oneof(
    fc
      .tuple(fc.string({ unit: anyCharacter }), fc.boolean())
      .map(([message, isBare]) => ({ kind: 'good', message, text: JSON.stringify(isBare ? message : { message }) })),
    fc.constantFrom('', ' \t', '\u00a0').map((text) => ({ kind: 'blank', message: '', text })),
    fc.constantFrom('{', 'null', '"a",', 'text', '{"mesage":""}').map((text) => ({ kind: 'bad', message: '', text })),
  );
  await fc.assert(
    fc.property(fc.array(line), fc.constantFrom('\n', '\r\n'), fc.constantFrom('', '\ufeff'), (lines, end, mark) => {
      const body = mark + lines.map(({ text }) => text).join(end);
      const numbers = (wanted: string) => lines.flatMap(({ kind }, at) => (kind === wanted ? [at + 1] : []));
      const entries = lines.filter(({ kind }) => kind === 'good').map(({ message }) => ({ message, id: null }));
      expect(entriesIn(body)).toEqual(entries);
      expect(separately(body).problems?.size ?? 0).toBe(numbers('bad').length);
      const bulk = inBulk(body).result;
      const reported = 'faults' in bulk ? bulk.faults.flatMap((fault) => ('line' in fault ? [fault.line] : [])) : [];
      expect([...new Set(reported)]).toEqual(numbers('bad'));
      if (reported.length === 0 && entries.length > 0) expect(bulk).toEqual({ entries, lines: numbers('good') });
    }),
  );
});

test('valid lines are still appended after the last explained fault', () => {
  const body = `${'{}\n'.repeat(1_001)}{"message":"m","expectedSeq":0}`;
  expect(separately(body)?.problems.get(999)?.detail).toBe('message: must be given');
  expect(separately(body)?.problems.get(1_000)?.detail).toContain('only the first 1000');
  expect(entriesIn(body)).toEqual([{ message: 'm', id: null }]);
});

test('numbers in a line may be quoted, and strings stay strings', () => {
  const entry = { message: '1', id: '2', stream: '3', expectedVersion: 0, position: 4 };
  const body = JSON.stringify({ ...entry, expectedVersion: '0', position: '4' });
  expect(entriesIn(body)).toEqual([entry]);
  expect(inBulk(body).result).toMatchObject({ entries: [entry] });
});

describe('a large body', () => {
  test.each([
    ['1,024 short lines', '""\n'.repeat(1_024), 1],
    ['1,025 short lines', '""\n'.repeat(1_025), 2],
    ['invalid lines', 'x\n'.repeat(3_000), 3],
    ['long lines', `"${'é'.repeat(150_000)}"\n`.repeat(3), 3],
    ['blank lines', '\u00a0\n'.repeat(200_000), 10],
  ])('of %s is parsed in slices', (_, body, slices) => {
    expect(inBulk(body).slices).toBe(slices);
    expect(runSlices(unitsOfNdjson(Buffer.from(body), DEFAULTS, DEFAULTS)).slices).toBe(slices);
  });

  test('keeps its messages and line numbers across slices', () => {
    const messages = Array.from({ length: 5_000 }, (_, at) => `${at}${'é😀'.repeat(at % 40)}`);
    expect(inBulk(messages.map((message) => JSON.stringify(message)).join('\r\n\n')).result).toEqual({
      entries: messages.map((message) => ({ message, id: null })),
      lines: messages.map((_, at) => 2 * at + 1),
    });
  });

  test('may have a byte order mark only at its start', () => {
    const { result } = inBulk(`\ufeff""${' '.repeat(300_000)}\n\ufeff""`);
    expect(result).toMatchObject({ faults: [{ line: 2 }] });
  });
});

describe('over HTTP', () => {
  const master = new FakeMaster();
  let service: HttpService;
  beforeAll(async () => {
    service = await serveMaster(master, { ...DEFAULTS, bodyBytesMax: 2 ** 20 });
  });
  afterAll(() => service.stop());
  const utf16 = (text: string) => Buffer.from(text, 'utf16le');

  test.each([
    ['not UTF-8', 'json', '/messages', utf16('\ufeff{"message":"a"}')],
    ['a NUL byte', 'json', '/messages', utf16('{"message":"a"}')],
    ['a NUL byte', 'json', '/members', utf16('\ufeff{"id":"a"}')],
    ['a NUL byte', 'x-ndjson', '/messages', utf16('"a"\n"b"')],
    ['a NUL byte', 'x-ndjson', '/messages?atomic=false', utf16('\ufeff"a"\n"b"').swap16()],
    ['a NUL byte', 'x-ndjson', '/messages?atomic=false', '"a"\n"b\0"'],
    ['line 1: is not JSON', 'x-ndjson', '/messages', '"a"\r"b"\r'],
    ['application/x-ndjson', 'json', '/messages', '[{"message":"a"}]'],
    ['must be a JSON object', 'x-ndjson', '/messages', '["a","b"]'],
    ['JSON array', 'x-ndjson', '/messages?atomic=false', '[\n  "a",\n  "b"\n]\n'],
    ['nested deeper', 'json', '/members', '['.repeat(60_000)],
  ])('the error says "%s" for %s at %s', async (cause, type, path, body) => {
    const answer = await service.ask({
      method: 'POST',
      path,
      headers: { 'Content-Type': `application/${type}` },
      body,
    });
    expect(answer.json()).toMatchObject({ status: 400, detail: expect.stringContaining(cause) });
  });

  test('numbers in a body may be quoted', async () => {
    await service.send('POST', '/messages?w=2', { message: 'm', w: '2', timeoutMs: '100', expectedSeq: '0' });
    expect(master.requests).toMatchObject([{ writeConcern: 2, timeoutMs: 100, expectedSeq: 0 }]);
  });

  test('quotes in an Idempotency-Key stay part of the id, so that retries match across releases', async () => {
    const headers = { 'Content-Type': 'application/json', 'Idempotency-Key': '"abc"' };
    await service.ask({ method: 'POST', path: '/messages', headers, body: '{"message":"m"}' });
    expect(master.requests.at(-1)?.id).toBe('"abc"');
  });
});

it('a bulk append has the same headers in its later slices as in the first', () => {
  const headers = { b: '1', constructor: '2', a: '3', 'x.y': 'é' };
  const { entries } = inBulk(`${JSON.stringify({ message: '', headers })}\n`.repeat(1_100)).result;
  expect(entries.at(-1).headers).toEqual(headers);
  expect(JSON.stringify(entries.at(-1))).toBe(JSON.stringify(entries[0]));
});
