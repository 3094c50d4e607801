import { watched } from '#client/consume/handler-watch';

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

test.each([
  [undefined, [['consumer "mailer" has been handling the batch from entry 7 for 60000 ms']]],
  [Number.POSITIVE_INFINITY, []],
])('with handlerTimeoutMs %s, a handler that never returns causes the warnings %j', async (handlerTimeoutMs, said) => {
  const onWarning = jest.fn();
  const call = { name: 'mailer', seq: 7, failed: new AbortController().signal };
  void watched(() => new Promise(() => undefined), call, { handlerTimeoutMs, onWarning });
  await jest.advanceTimersByTimeAsync(600_000);
  expect(onWarning.mock.calls).toEqual(said);
});

test('a slow handler goes on if onWarning throws', async () => {
  const onWarning = jest.fn(() => {
    throw new Error('the logger is closed');
  });
  const call = { name: 'mailer', seq: 7, failed: new AbortController().signal };
  const handled = watched(() => new Promise((resolve) => setTimeout(resolve, 90_000, 'sent')), call, { onWarning });
  await jest.advanceTimersByTimeAsync(90_000);
  expect([await handled, onWarning.mock.calls.length]).toEqual(['sent', 1]);
});
