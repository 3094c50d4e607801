/** `rlog import --restored-to` moves the consumers' positions to the new seqs. */
import { imported, log, ndjson, rlog, stored } from './importing';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const TS = '2026-01-02T03:04:05.678Z';
const entry = (seq: number, more = {}) => ({ seq, epoch: 1, ts: TS, id: `e${seq}`, message: `m${seq}`, ...more });
const position = (seq: number, stream: string, at: number, more = {}) =>
  entry(seq, { stream, version: 7, position: at, message: '{}', ...more });
const fence = (seq: number, stream: string, message: string) =>
  entry(seq, { stream, version: 8, type: 'rlog.fence', message });
const failure = (cause: string, code = 1) => ({ code, complaints: expect.stringContaining(cause) });
const positions = async () => Object.fromEntries((await log.consumers()).map((each) => [each.name, each.position]));

/** The log ends with entry 2, as after a restore. Its consumer `old` has handled entry 1. */
beforeEach(async () => {
  await log.append('m1');
  await log.append('{}', { stream: 'old', expectedVersion: 0, position: 1 });
});

async function handled(name: string): Promise<string[]> {
  const messages: string[] = [];
  const consumer = log.consume(name, {}, (entries) => void messages.push(...entries.map(({ message }) => message)));
  await consumer.caughtUp();
  await consumer.stop();
  return messages;
}

it('lets each consumer continue with the first entry that it had not handled', async () => {
  const input = ndjson(
    entry(4),
    position(5, 'old', 4),
    entry(7),
    entry(8, { part: [1, 2] }),
    position(9, 'old', 7, { part: [2, 2] }),
    position(10, 'at-dropped', 6),
    position(11, 'before-all', 3),
    position(12, 'rewound', 11),
    fence(13, 'rewound', '{}'),
    position(14, 'rewound', 0),
    position(15, 'at-end', 14),
  );
  const { out } = await imported(input, '--restored-to 2 --json');
  expect(JSON.parse(out)).toEqual({ entries: 8, repeated: 0, last: 10, movedPositions: 5 });
  expect(await positions()).toEqual({ old: 4, 'at-dropped': 3, 'before-all': 2, rewound: 0, 'at-end': 5 });
  expect(await handled('old')).toEqual(['m8']);
  expect(await handled('at-dropped')).toEqual(['m7', 'm8']);
});

it('completes an interrupted import, and rewinds nobody when it is repeated', async () => {
  const input = [entry(4), entry(6), position(7, 'old', 4)];
  await imported(ndjson(input[0]), '--restored-to 2');
  expect(await imported(ndjson(...input), '--restored-to 2')).toMatchObject(failure('position of 1 consumer.', 0));
  expect(await handled('old')).toEqual(['m6']);
  expect(await imported(ndjson(...input), '--restored-to 2')).toMatchObject({ code: 0 });
  expect(await handled('old')).toEqual([]);
});

it('counts no entry of a skipped stream', async () => {
  const input = ndjson(entry(3, { stream: 'bad', version: 1 }), entry(4), entry(5), position(6, 'old', 4));
  await imported(input, '--restored-to 2 --skip-stream bad');
  expect(await handled('old')).toEqual(['m5']);
});

it('moves the positions of former inputs too', async () => {
  const declared = (at: number) => JSON.stringify({ types: ['a'], former: [{ types: ['a', 'b'], position: at }] });
  await imported(ndjson(entry(5), entry(8), position(9, 'old', 8, { message: declared(6) })), '--restored-to 2');
  expect((await stored()).at(-1)).toMatchObject({ position: 4, message: declared(3) });
});

it('keeps a retirement, unless the consumer has run since', async () => {
  const input = ndjson(
    fence(4, 'old', 'retired'),
    position(5, 'gone', 3),
    fence(6, 'gone', 'retired'),
    fence(7, 'back', 'retired'),
    position(8, 'back', 3),
  );
  for (const _ of ['first', 'repeated']) expect(await imported(input, '--restored-to 2')).toMatchObject({ code: 0 });
  expect(await positions()).toEqual({ back: 2 });
  expect(await log.streamInfo('gone')).toMatchObject({ position: 2 });
});

it.each([
  ['a log that has grown', [entry(4)], '--restored-to 1', failure('has other entries after 1')],
  ['such a log for positions alone', [position(4, 'old', 3)], '--restored-to 1', failure('has other entries')],
  ['a log that is shorter', [entry(4)], '--restored-to 3', failure('ends before entry 3')],
  ['an entry that the restore has kept', [entry(2)], '--restored-to 2', failure('line 1 is entry 2')],
  ['an entry without a seq', [{ id: 'a', message: 'm' }], '--restored-to 2', failure('has no "seq"')],
  ['a position as text', [position(4, 'old', 3, { position: '3' })], '--restored-to 2', failure('is not a seq')],
  ['--drop-positions', [entry(4)], '--restored-to 2 --drop-positions', failure('exclude each other', 2)],
  ['--raw', [entry(4)], '--restored-to 0 --raw', failure('is for exports', 2)],
])('refuses %s, and stores nothing', async (_, input, options, expected) => {
  expect(await imported(ndjson(...input), options)).toMatchObject(expected);
  expect(await stored()).toHaveLength(2);
});

it('moves no position if the input is out of order', async () => {
  const input = ndjson(entry(5), position(6, 'old', 5), entry(4));
  expect(await imported(input, '--restored-to 2')).toMatchObject(failure('line 3 is entry 4'));
  expect(await positions()).toEqual({ old: 1 });
});

it('moves no position past an entry that another program has appended meanwhile', async () => {
  await imported(ndjson(entry(4)), '--restored-to 2');
  await rlog(['append', 'stray']);
  const input = ndjson(entry(4), entry(5), position(6, 'old', 5));
  expect(await imported(input, '--restored-to 2')).toMatchObject(failure('end at 5 instead of 4'));
  expect(await positions()).toEqual({ old: 1 });
});
