/** Builds the most expensive append bodies that the default limits allow. */
import { gzipSync } from 'node:zlib';
import { EVENT } from './events';

const LINES_MAX = 100_000;
const BYTES_MAX = 16 * 2 ** 20;
const MESSAGE_BYTES_MAX = 2 ** 20;

export interface WorstBody {
  readonly id: string;
  readonly title: string;
  /** `tag` makes ids and names differ from those of other bodies. Null: the previous body again. */
  readonly build: ((tag: string) => Buffer) | null;
  readonly query?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly status: number;
}

/** As many lines as the limits allow. */
function linesOf(line: (key: string, at: number) => unknown): (tag: string) => Buffer {
  return (tag) => {
    const lines: string[] = [];
    for (let bytes = 0; lines.length < LINES_MAX;) {
      const value = line(`${tag}${lines.length.toString(36)}`, lines.length);
      const text = `${typeof value === 'string' ? value : JSON.stringify(value)}\n`;
      bytes += Buffer.byteLength(text);
      if (bytes > BYTES_MAX) break;
      lines.push(text);
    }
    return Buffer.from(lines.join(''));
  };
}

function membersOf(key: string, count: number): string {
  return Array.from({ length: count }, (_, at) => `"${key}.${at.toString(36)}":""`).join(',');
}

const minimal = linesOf(() => '""');
const events = linesOf((id) => ({ id, message: EVENT }));
const headerNames = linesOf((id) => `{"id":"${id}","headers":{${membersOf(id, 32)}},"message":""}`);
const unknownNames = linesOf((key) => `{${membersOf(key, 16_000)}}`);
const notJson = linesOf(() => '{x');
const ownStreams = linesOf((id) => ({ id, stream: id, expectedVersion: 0, message: '' }));
const SEPARATE = { query: '&atomic=false', status: 200 };
const SINGLE = { headers: { 'Content-Type': 'application/json' }, status: 400 };

export const WORST_BODIES: readonly WorstBody[] = [
  { id: 'minimal', title: '100,000 empty messages', build: minimal, status: 201 },
  { id: 'events', title: '100,000 events with ids', build: events, status: 201 },
  { id: 'events-retry', title: 'a retry of 100,000 events', build: null, status: 200 },
  { id: 'events-retry-each', title: 'a retry of 100,000 events, atomic=false', build: null, ...SEPARATE },
  { id: 'headers', title: '32 new header names per line', build: headerNames, status: 201 },
  { id: 'headers-retry', title: 'a retry of the lines with header names', build: null, status: 200 },
  {
    id: 'streams',
    title: '100,000 positions in 1,000 streams, gzip',
    build: (tag) =>
      gzipSync(
        linesOf((id, at) => {
          const stream = `${tag}-${at % 1_000}`;
          return { id, stream, type: 'Done', expectedVersion: Math.floor(at / 1_000), position: 1, message: '' };
        })(tag),
      ),
    headers: { 'Content-Encoding': 'gzip' },
    status: 201,
  },
  {
    id: 'escapes',
    title: '16 messages of escapes',
    build: linesOf((id) => ({ id, message: '\u0000"é'.repeat(MESSAGE_BYTES_MAX / 10 - 10) })),
    status: 201,
  },
  { id: 'each', title: '100,000 events with ids, atomic=false', build: events, ...SEPARATE },
  {
    id: 'each-terms',
    title: '100,000 lines with timeouts of their own, atomic=false',
    build: linesOf((id, at) => ({ id, timeoutMs: 600_000 + at, message: '' })),
    ...SEPARATE,
  },
  {
    id: 'each-ordered',
    title: '100,000 new streams, atomic=false, Rlog-Order',
    build: ownStreams,
    headers: { 'Rlog-Order': 'producer=bench, request=1' },
    ...SEPARATE,
  },
  { id: 'invalid', title: '100,000 invalid lines', build: notJson, status: 400 },
  { id: 'invalid-each', title: '100,000 invalid lines, atomic=false', build: null, ...SEPARATE },
  { id: 'unknown', title: '16,000 unknown names per line', build: unknownNames, status: 400 },
  { id: 'unknown-each', title: '16,000 unknown names per line, atomic=false', build: null, ...SEPARATE },
  { id: 'blank', title: '16 MiB of blank lines', build: () => Buffer.alloc(BYTES_MAX, '\u00a0\n '), status: 400 },
  {
    id: 'single-escapes',
    title: 'one JSON object, 16 MiB of escapes',
    build: () => Buffer.from(`{"message":"${'\\"é'.repeat(BYTES_MAX / 4 - 4)}"}`),
    ...SINGLE,
    status: 413,
  },
  {
    id: 'single-names',
    title: 'one JSON object, 16,000 names of 1,000 characters',
    build: (tag) => Buffer.from(`{${membersOf(tag.repeat(1_000).slice(0, 1_000), 16_000)}}`),
    ...SINGLE,
  },
];
