import { entryOf, entryRecord } from '#protocol/record';
import { Erasure } from '#storage/backup/erasure';
import { RecordSource } from '#tests/contract/log-records';

function erasedHeaders(writer, mask) {
  const source = new RecordSource();
  source.epochRecord();
  const record = source.entry({ headers: { 'rlog-writer': writer, card: '4111' } });
  const listed = new Map([[record.seq, { line: 1, id: record.id, message: '', headers: mask }]]);
  return entryOf(new Erasure(listed, new Set()).apply(record).bytes).headers;
}

test.each([undefined, { 'rlog-writer': 'other' }])('an erasure with the mask %j keeps the writer', (mask) => {
  expect(erasedHeaders('orders', mask)).toEqual({ 'rlog-writer': 'orders', 'rlog-erased': 'true' });
});

test('an erasure removes an rlog-writer that no grant can have set', () => {
  expect(erasedHeaders('Ann Example')).toEqual({ 'rlog-erased': 'true' });
});

test('a mask that leaves no room for the writer is refused', () => {
  const mask = Object.fromEntries(Array.from({ length: 31 }, (_, at) => [`h${at}`, '']));
  expect(() => erasedHeaders('orders', mask)).toThrow('line 1 of the list has headers that leave no room');
});

test('the versions of an erased stream that precede the backup count as trimmed', () => {
  const erasure = new Erasure(new Map(), new Set(['user']));
  for (const version of [3, 4])
    erasure.apply(
      entryRecord(9, { seq: version + 5, epoch: 1, id: 'a', ts: '', stream: 'user', version, message: '' }),
    );
  expect(erasure.summary(8, 9)).toMatchObject({ replaced: 2, trimmed: 2 });
});
