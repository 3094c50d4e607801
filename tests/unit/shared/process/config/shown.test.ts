import { printConfigIfAsked, shownSettings } from '#process/config/shown';
import { ConfigError } from '#process/settings';

const shown = (values: Record<string, unknown>) => JSON.parse(shownSettings(values)) as unknown;

test('values are shown as they apply, lists as they are given', () => {
  const values = { HTTP_PORT: 8000, LOG_ID: 'auto', PUBLIC_URL: null, SECONDARIES: ['a', 'b'], STANDBY: false };
  expect(shown(values)).toEqual({ ...values, SECONDARIES: 'a,b' });
});

test('a secret is masked, its file and its absence are not', () => {
  const values = { API_TOKEN: 'abc', READ_TOKEN: null, READ_TOKEN_FILE: '/run/token' };
  expect(shown(values)).toEqual({ ...values, API_TOKEN: '***' });
});

test.each([
  ['amqp://user:secret@host:5672/v', 'amqp://user:***@host:5672/v'],
  ['amqps://:secret@host', 'amqps://:***@host'],
  ['http://monitor:p%40ss@host/api', 'http://monitor:***@host/api'],
  ['amqp://user:se@cret@host', 'amqp://user:***@host'],
  ['amqp://user@host', 'amqp://user@host'],
  ['http://host:80/a:b@c', 'http://host:80/a:b@c'],
])('the password in %s is masked', (url, masked) => {
  expect(shown({ AMQP_URL: [url, url] })).toEqual({ AMQP_URL: `${masked},${masked}` });
});

test.each(['--help', '--print-confi', 'start'])('%s is refused, and starts no node', (argument) => {
  const values = jest.fn(() => ({}));
  expect(() => printConfigIfAsked(values, [argument])).toThrow(ConfigError);
  expect(() => printConfigIfAsked(values, [argument])).toThrow(argument);
  expect(values).not.toHaveBeenCalled();
});

test('without arguments nothing is printed, and the node starts', () => {
  expect(printConfigIfAsked(() => ({}), [])).toBe(false);
});

test("the password in a peer's URL is masked", () => {
  const PEER_URLS = { one: 'http://user:secret@one:8001', two: 'http://two:8002' };
  expect(shown({ PEER_URLS })).toEqual({ PEER_URLS: { ...PEER_URLS, one: 'http://user:***@one:8001' } });
});
