import { BusyPeriod } from '#master/http/append/busy-period';

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

test.each([
  [30, 30],
  [5_000, 1_000],
])('a large request of %d ms keeps the master busy for %d ms more', (ms, lingerMs) => {
  const [setBusy, request] = [jest.fn(), {}];
  const period = new BusyPeriod({ setBusy });
  period.enter(request);
  jest.advanceTimersByTime(ms);
  period.leave(request);
  jest.advanceTimersByTime(lingerMs - 1);
  expect(setBusy.mock.calls).toEqual([[true]]);
  jest.advanceTimersByTime(1);
  expect(setBusy.mock.calls).toEqual([[true], [false]]);
});

test('a busy period ends with the last large request, whatever small ones do', () => {
  const [setBusy, first, second, small] = [jest.fn(), {}, {}, {}];
  const period = new BusyPeriod({ setBusy });
  period.enter(first);
  period.enter(second);
  period.leave(first);
  period.leave(small);
  jest.runAllTimers();
  expect(setBusy.mock.calls).toEqual([[true]]);
  period.leave(second);
  jest.runAllTimers();
  expect(setBusy.mock.calls).toEqual([[true], [false]]);
});
