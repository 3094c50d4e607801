import type { SecondaryReport } from '#node/state/report';
import { StateBook } from '#node/state/state-book';
import { FakeSecondary } from '#tests/support/fakes/secondary';

const REPORT: SecondaryReport = { ...new FakeSecondary().report(), atMs: 1 };

test('a report is whole at first, and then only what has changed in it', () => {
  const book = new StateBook();
  book.recordReport('s1', REPORT);
  expect(book.take()).toEqual({ s1: REPORT });
  book.recordReport('s1', { ...REPORT, atMs: 2 });
  expect(book.take()).toBeNull();
  expect(book.whole.s1.atMs).toBe(2);
  book.recordReport('s1', { ...REPORT, atMs: 3, applied: 7, buffered: [{ from: 9, to: 9 }] });
  expect(book.take()).toEqual({ s1: { atMs: 3, applied: 7, buffered: [{ from: 9, to: 9 }] } });
  expect(book.whole).toEqual({ s1: { ...REPORT, atMs: 3, applied: 7, buffered: [{ from: 9, to: 9 }] } });
});

test('several changes of another node are taken as one', () => {
  const book = new StateBook();
  book.recordChange('s1', REPORT);
  book.recordChange('s1', { atMs: 2, applied: 1 });
  book.recordChange('s1', { atMs: 3, applied: 2 });
  expect(book.take()).toEqual({ s1: { ...REPORT, atMs: 3, applied: 2 } });
  book.recordChange('s1', { atMs: 4, applied: 3 });
  book.recordChange('s1', { atMs: 5, commit: 1 });
  expect(book.take()).toEqual({ s1: { atMs: 5, applied: 3, commit: 1 } });
});

test('a node that is lost is null once, and changes count again after a whole report', () => {
  const book = new StateBook();
  book.recordChange('s1', REPORT);
  book.take();
  book.recordChange('s1', null);
  book.recordChange('s1', { atMs: 2, applied: 1 });
  expect([book.take(), book.reportOf('s1')]).toEqual([{ s1: null }, null]);
  book.recordChange('s1', null);
  expect(book.take()).toBeNull();
  book.recordChange('s1', REPORT);
  expect([book.take(), book.reportOf('s1')]).toEqual([{ s1: REPORT }, REPORT]);
});
