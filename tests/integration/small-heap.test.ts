/** The most expensive bodies within the default size limit, at a master with a heap of 256 MB. */
import { gzipSync } from 'node:zlib';
import { RealCluster, type RealNode } from '../support/real/cluster';

const BYTES = 16_000_000;
const MODES = {
  single: ['/messages', 'application/json'],
  bulk: ['/messages', 'application/x-ndjson'],
  separate: ['/messages?atomic=false', 'application/x-ndjson'],
} as const;

let cluster: RealCluster;
let master: RealNode;

beforeAll(async () => {
  cluster = new RealCluster({ secondaries: [], env: { NODE_OPTIONS: '--max-old-space-size=256' } });
  master = await cluster.start();
});
afterAll(() => cluster.end());

function post(mode: keyof typeof MODES, body: string | Buffer, more = {}) {
  const [path, type] = MODES[mode];
  return master.ask({ method: 'POST', path, headers: { 'Content-Type': type, ...more }, body });
}

const filled = (unit: string) => unit.repeat(BYTES / unit.length);
const nested = () => `{"message":${'['.repeat(BYTES / 2)}${']'.repeat(BYTES / 2)}}`;
const unknown = (count: number) => `{${Array.from({ length: count }, (_, at) => `"k${at}":0`)}}\n`;

test.each([
  ['nested arrays', nested, 'nested deeper than 64 levels'],
  ['millions of objects', () => `{"message":[${filled('{},')}0]}`, '16384 members'],
  ['unknown members', () => unknown(16_000), '15984 more names'],
  ['a huge name', () => `{"${filled('n')}":0}`, 'not known'],
  ['a huge id', () => `{"message":"","id":"${filled('i')}"}`, 'at most 128 characters'],
])('%s: a short 400 in every mode', async (_, body, cause) => {
  for (const mode of ['single', 'bulk', 'separate'] as const) {
    const { text } = await post(mode, body());
    expect(text.length).toBeLessThan(8_192);
    expect(JSON.parse(text)).toMatchObject({ status: 400, stored: false });
    expect(text).toContain(cause);
  }
});

test('the limits apply after decompression', async () => {
  expect((await post('single', gzipSync(nested()), { 'Content-Encoding': 'gzip' })).text).toContain('nested deeper');
});

test.each([
  ['blank lines', () => filled('\n \n'), [400, 400]],
  ['empty lines and an invalid byte', () => Buffer.from(`${filled('\n')}\xff`, 'latin1'), [400, 200]],
  ['bad lines', () => filled('x\n'), [413, 413]],
  ['unknown members in many lines', () => filled(unknown(100)), [400, 200]],
])('millions of %s', async (_, body, statuses) => {
  const answers = [await post('bulk', body()), await post('separate', body())];
  expect(answers.map(({ status }) => status)).toEqual(statuses);
  for (const { text } of answers) expect(text.length).toBeLessThan(BYTES);
});

test('the largest valid bulk append passes afterwards, and a longer one once it is split', async () => {
  const line = (_: unknown, at: number) => JSON.stringify({ id: String(100_000 + at), message: 'm'.repeat(138) });
  const lines = Array.from({ length: 100_001 }, line);
  const bulk = async (part: string[]) => (await post('bulk', part.join('\n'))).json();
  const { detail, linesMax } = await bulk(lines);
  expect(detail).toContain('split it into several requests');
  expect(await bulk(lines.slice(0, linesMax))).toMatchObject({ first: 1, count: 100_000 });
  expect(await bulk(lines.slice(linesMax))).toMatchObject({ first: 100_001, count: 1 });
});

test('three readers at once list 10,000 consumers with the longest filters', async () => {
  const position = (stream: string) => {
    const types = Array.from({ length: 32 }, (_, at) => `${stream}.${at}`.padEnd(128, 't'));
    return JSON.stringify({ stream, expectedVersion: 0, position: 0, message: JSON.stringify({ types }) });
  };
  for (let round = 0; round < 10; round += 1)
    await post('separate', Array.from({ length: 1_000 }, (_, at) => position(`c-${round}-${at}`)).join('\n'));
  for (const answer of await Promise.all([1, 2, 3].map(() => master.ask({ path: '/consumers' }))))
    expect(answer.json().filter(({ input }) => input.types.length === 32).length).toBe(10_000);
});
