import { lostAmong } from '#client/transport/roll-call';

const REQUESTS = [{ name: 'a', isMobile: true }];

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

async function lostWith(send) {
  const lost = lostAmong(REQUESTS, send, new AbortController().signal);
  await jest.runAllTimersAsync();
  return lost;
}

test('a roll call finds a lost request when each turn of a busy client takes 300 ms', async () => {
  const send = async () => {
    jest.advanceTimersByTime(300);
    return new Headers({ 'Rlog-Calls': 'none' });
  };
  expect(await lostWith(send)).toEqual(REQUESTS);
});

test('an unanswered roll call ends after 40 probes, aborts them and reports no loss', async () => {
  const send = jest.fn(() => new Promise(() => undefined));
  expect(await lostWith(send)).toEqual([]);
  expect(send.mock.calls.map(([, , signal]) => signal.aborted)).toEqual(Array(40).fill(true));
});
