import { nextSeq, tokenIn } from '#master/broker/committed/resume';
import { type ResumeToken, tokenAt, tokenText } from '#protocol/resume-token';
import { FakeLogReader } from '#tests/support/fakes/log-reader';

/** A log with these heads of consecutive epochs. */
function logOf(...heads: readonly number[]): FakeLogReader {
  const reader = new FakeLogReader();
  for (const [at, head] of heads.entries()) {
    if (at > 0) reader.beginReign(`reign${at}`);
    reader.moveHead(head);
  }
  return reader;
}

function tokenOf(reader: FakeLogReader, seq: number): ResumeToken {
  const token = tokenAt(seq, reader.position(), reader.outline);
  if (token === null) throw new Error(`no entry ${seq}`);
  return token;
}

const next = (found: readonly ResumeToken[], { outline, ...reader }: FakeLogReader, here = reader) =>
  nextSeq(
    found,
    { first: 1, log: outline.identity, head: here.head, commit: here.commit, logHead: here.head },
    outline,
  );

test('a stream without entries begins with the first', () => {
  expect(next([], logOf(5))).toBe(1);
});

test('it goes on after the highest seq, although a deposed master has sent known entries behind it', () => {
  const log = logOf(5, 9);
  expect(
    next(
      [6, 7, 8, 4, 5].map((seq) => tokenOf(log, seq)),
      log,
    ),
  ).toBe(9);
});

test('a stream of another log begins anew', () => {
  const other = new FakeLogReader();
  other.beginReign('other');
  other.moveHead(5);
  expect(next([tokenOf(other, 5)], logOf(9))).toBe(1);
});

test('a header that no master has made says nothing', () => {
  const log = logOf(3);
  expect(tokenIn(tokenText(tokenOf(log, 3)))).toEqual(tokenOf(log, 3));
  expect([undefined, 3, '3', 'x'].map(tokenIn)).toEqual([null, null, null, null]);
});
