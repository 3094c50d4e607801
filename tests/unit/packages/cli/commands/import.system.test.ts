/**
 * `rlog import` of appends that were accepted at the size limits, against the real HTTP adapter of a master.
 */
import type { Outcome, UnitRun } from '#master/core/append';
import { generatedId } from '#protocol/entry';
import { FakeMaster } from '#tests/support/fakes/master';
import type { HttpService } from '#tests/support/http/http-service';
import { serveMaster } from '#tests/support/http/master-service';
import { runRlog } from '#tests/support/run-rlog';

const BYTES_MAX = 8_192;

class RecordingMaster extends FakeMaster {
  readonly bulks: UnitRun[] = [];
  outcome: Outcome | null = null;

  override async appendAll(request: UnitRun): Promise<Outcome> {
    this.bulks.push(request);
    return this.outcome ?? super.appendAll(request);
  }
}

let master: RecordingMaster;
let service: HttpService;

beforeEach(async () => {
  master = new RecordingMaster();
  const limits = { messageBytesMax: BYTES_MAX, bodyBytesMax: BYTES_MAX, inFlightBytesMax: BYTES_MAX };
  service = await serveMaster(master, { defaultWriteConcern: 'all', ...limits });
});
afterEach(() => service.stop());

const idOf = (at: number): string => generatedId('0123456789abcdef', 10 ** 15 + at);

function post(body: string, query = '', headers: Record<string, string> = {}) {
  const all = { 'Content-Type': 'application/x-ndjson', ...headers };
  return service.ask({ method: 'POST', path: `/messages${query}`, headers: all, body });
}

function imported(entries: readonly object[]) {
  const input = entries.map((entry) => JSON.stringify(entry));
  return runRlog(['import', '--url', service.url, '--retry', '0'], { input });
}

/** The unit as an export has it. */
function exported(lines: readonly (string | object)[]): object[] {
  return lines.map((line, at) => ({
    id: idOf(at),
    part: [at + 1, lines.length],
    ...(typeof line === 'string' ? { message: line } : { version: 10 ** 15, ...line }),
  }));
}

it.each<[string, (at: number) => string | object]>([
  ['empty strings', () => ''],
  ['escapes', () => '\u0001"\ud800€'.repeat(20)],
  ['streams', (at) => ({ stream: `s${at}`, message: '' })],
  ['every field', (at) => ({ id: `€${at}`, stream: `s${at}`, type: 't', headers: { a: '\n' }, message: 'm' })],
])('a unit of %s that fills the body is imported as one', async (_, lineAt) => {
  const lines: (string | object)[] = [];
  for (let bytes = -1; bytes <= BYTES_MAX; lines.push(lineAt(lines.length)))
    bytes += Buffer.byteLength(JSON.stringify(lineAt(lines.length))) + 1;
  const postLines = () => post(lines.map((line) => JSON.stringify(line)).join('\n'));
  expect((await postLines()).status).toBe(413);
  lines.pop();
  expect((await postLines()).status).toBe(201);
  expect(await imported(exported(lines))).toMatchObject({ code: 0, complaints: '' });
  const [accepted, copy] = master.bulks.map(({ entries }) => entries.map(({ message }) => message));
  expect([master.bulks.length, copy]).toEqual([2, accepted]);
});

it('messages that AMQP delivered without escapes are imported, among small ones', async () => {
  const messages = ['a', '\u0001'.repeat(BYTES_MAX), '\u0002'.repeat(BYTES_MAX), 'b'];
  const headers = { a: 'x'.repeat(8_000) };
  const entries = messages.map((message, at) => ({ id: `${at}${'😀'.repeat(127)}`, headers, message }));
  expect(await imported(entries)).toMatchObject({ code: 0, complaints: '' });
  expect(master.requests.map(({ message }) => message)).toEqual(messages);
});

it('a unit with more content than the limit is refused', async () => {
  const { code, complaints } = await imported(exported(['x'.repeat(BYTES_MAX / 2), 'x'.repeat(BYTES_MAX / 2)]));
  expect([code, master.bulks]).toEqual([1, []]);
  expect(complaints).toMatch(/larger than 8192 bytes.*MAX_BODY_BYTES/);
});

it('lines whose ids may have expired are reported as being in doubt', async () => {
  master.outcome = { outcome: 'ids-known', lines: [2], idsFrom: 8 };
  const { code, complaints } = await imported(exported(['a', 'b']));
  expect([code, complaints]).toEqual([3, expect.stringMatching(/lines 1 to 2 may be in the log.*remove its lines/)]);
});

it.each([
  ['an atomic body of blanks', '', `"a"${' '.repeat(6_000_000 + BYTES_MAX)}`],
  ['several separate appends', '?atomic=false', `"${'x'.repeat(BYTES_MAX)}"\n"b"`],
])('the header does not lift the limit for %s', async (_, query, body) => {
  expect((await post(body, query, { 'Rlog-Import': 'true' })).status).toBe(413);
  expect([master.bulks, master.requests]).toEqual([[], []]);
});
