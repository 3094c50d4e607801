import { Unanswered } from '#node/peers/ask-node';
import { MasterWatch } from '#node/peers/master-watch';

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

const failsWith = (code) => () => Promise.reject(new Unanswered(Object.assign(new Error(code), { code }), false));
const answers = (statusCode) => async () => ({ resume: () => ({ statusCode }) });
const PROBES = {
  answered: answers(200),
  'answered by a proxy': answers(503),
  ignored: () => new Promise(() => undefined),
  dropped: failsWith('ECONNRESET'),
  unroutable: failsWith('EHOSTUNREACH'),
};

test.each([
  ['answered', 'heard', []],
  ['answered', 'unheard', []],
  ['answered', 'former', [['former', 3_000]]],
  ['ignored', 'heard', [['silent', 5_000]]],
  ['ignored', 'former', [['silent', 1_500]]],
  ['answered by a proxy', 'heard', [['silent', 5_000]]],
  ['unroutable', 'heard', [['silent', 5_000]]],
  ['dropped', 'heard', []],
  ['dropped', 'unheard', [['silent', 5_000]]],
])('probes are %s and the master is %s: lost %j', async (probes, status, expected) => {
  const watch = new MasterWatch({ ask: PROBES[probes], url: 'http://master', status: () => status });
  const since = Date.now();
  const losses = [];
  const unwatch = watch.add((loss) => losses.push([loss, Date.now() - since]));
  await jest.advanceTimersByTimeAsync(12_000);
  expect(losses).toEqual(expected);
  unwatch();
  expect(jest.getTimerCount()).toBe(0);
});
