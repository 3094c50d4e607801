/** Valid input survives a round trip, and edited input is rejected or means what it says. */
import * as fc from 'fast-check';
import { idFault } from '#protocol/entry';
import { parsePosition } from '#protocol/position';
import { decodeRecord, entryOf, entryRecords } from '#protocol/record';
import { parseResumePoint, tokenText } from '#protocol/resume-token';
import { decodeWire, encodeWire, WireError } from '#protocol/wire/codec';
import type { EntriesMessage } from '#protocol/wire/messages';

const reign = '0123456789abcdef';
const HEADER = {
  type: 'entries',
  epoch: 1,
  reign,
  log: reign,
  prevIndex: 0,
  prevEpoch: 0,
  prevReign: '',
  commit: 0,
} as const;
const text = fc.oneof(fc.string(), fc.string({ unit: fc.constantFrom('},{"seq":', '"', '\\', '\n', 'é', '\ud800') }));
const content = fc.record(
  { message: text, id: text, type: text, headers: fc.dictionary(fc.constantFrom('seq', 'message'), text) },
  { requiredKeys: ['message'] },
);
const batches = fc.array(fc.tuple(content, fc.boolean()), { minLength: 1, maxLength: 12 }).map((all) =>
  all.map(([fields, hasStream], at) => ({
    seq: at + 1,
    epoch: 1,
    id: `${reign}-${at + 1}`,
    ts: '2026-01-01T00:00:00.000Z',
    ...(hasStream && { stream: 's', version: at + 1, position: at, part: [at + 1, all.length] as const }),
    ...fields,
  })),
);
const edits = fc.record({ at: fc.nat(), cut: fc.nat(2), put: fc.constantFrom('', ...'"\\,:09-.~_}\n\0') });

function edited(whole: string, { at, cut, put }: { at: number; cut: number; put: string }): string {
  return whole.slice(0, at % whole.length) + put + whole.slice((at % whole.length) + cut);
}

test('entries with any fields cross the wire unchanged', async () => {
  await fc.assert(
    fc.property(batches, (entries) => {
      const records = entryRecords(1, entries);
      const received = (decodeWire('entries', encodeWire({ ...HEADER, records })) as EntriesMessage).records;
      expect(received.map(({ bytes }) => entryOf(bytes))).toEqual(entries);
      for (const [at, { bytes, ...fields }] of records.entries()) {
        expect({ ...received[at], bytes: undefined }).toEqual(fields);
        expect({ ...decodeRecord(at + 1, bytes), bytes: undefined }).toEqual(fields);
      }
    }),
  );
});

test('an edited batch is rejected, or decoded as JSON.parse reads it', async () => {
  const indexed = ({ seq, epoch, id, part, stream, version, position }: EntriesMessage['records'][number]) => [
    seq,
    epoch,
    id,
    part,
    stream,
    version,
    position,
  ];
  await fc.assert(
    fc.property(batches, edits, (entries, edit) => {
      const json = edited(Buffer.from(encodeWire({ ...HEADER, records: entryRecords(1, entries) })).toString(), edit);
      let batch: EntriesMessage;
      try {
        batch = decodeWire('entries', Buffer.from(json)) as EntriesMessage;
      } catch (error) {
        expect(error).toBeInstanceOf(WireError);
        return;
      }
      expect(batch.records.map(indexed)).toEqual(JSON.parse(json).records.map(indexed));
    }),
    { numRuns: 300 },
  );
});

test('a token is a position, and an edited token that parses can be written again', async () => {
  const tokens = fc.record({ seq: fc.nat(), epoch: fc.nat(), commit: fc.nat(), reign: text, log: text });
  await fc.assert(
    fc.property(tokens, edits, (token, edit) => {
      expect(parsePosition(tokenText(token))).toEqual(token);
      const point = parseResumePoint(edited(tokenText(token), edit));
      if (point?.kind === 'token') expect(parseResumePoint(tokenText(point.token))).toEqual(point);
    }),
  );
});

test("a receipt's position parses exactly when its id is valid", async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 1 }), fc.nat(), text, (seq, epoch, id) => {
      expect(parsePosition(`${seq}:${epoch}:${id}`)).toEqual(idFault(id) === null ? { seq, epoch, id } : null);
    }),
  );
});
