import { masterValues, readMasterSettings } from '#master/config';
import { shownSettings } from '#process/config/shown';
import { writeGrants } from '#tests/support/grants';

const TEXT =
  '{\n  "shipping": {\n    "tokens": ["s3cret"],\n    "append": ["shipping."],\n    "read": ["orders."]\n  }\n}\n';
const envOf = (content, more = { API_TOKEN: 'api' }) => ({ GRANTS_FILE: writeGrants(content), ...more });
const grantsOf = (...given) => readMasterSettings(envOf(...given)).http.grants;

test.each([
  ['plain UTF-8', TEXT],
  ['a byte order mark and CRLF', `\ufeff${TEXT.replaceAll('\n', '\r\n')}`],
  ['UTF-16LE', Buffer.from(`\ufeff${TEXT}`, 'utf16le')],
  ['UTF-16BE', Buffer.from(`\ufeff${TEXT}`, 'utf16le').swap16()],
  ['comments and trailing commas', `// teams\n${TEXT.replaceAll('"]', '", /* more */]')}`],
])('a grants file with %s is read', (_, content) => {
  const grant = { name: 'shipping', append: ['shipping.'], read: ['orders.', 'shipping.'] };
  expect(grantsOf(content).ofUser('shipping')).toEqual(grant);
});

test('a grant has only the rights that it lists', () => {
  const grants = grantsOf({ a: { append: ['shop.'] }, b: { read: [], amqpDefault: true }, c: { read: [''] } });
  expect(grants.ofUser('a')).toEqual({ name: 'a', append: ['shop.'], read: ['shop.'] });
  expect(grants.ofUser('c')).toEqual({ name: 'c', append: [], read: [''] });
  expect(grants.ofUser(undefined)).toEqual({ name: 'b', append: [], read: [] });
  expect(grants.ofUser('constructor')).toBeUndefined();
});

test.each([
  ['', 'the file is empty'],
  [TEXT.replace('"s3cret"', 's3cret'), 'line 3: invalid JSON'],
  [TEXT.slice(0, -3), 'close brace expected'],
  [TEXT.replace('"read"', '"reads"'), 'line 5: grant "shipping": unknown member "reads"'],
  [TEXT.replace('"append"', '"read"'), 'line 5: grant "shipping": "read" is given twice'],
  ['{"a": {}, "a": {}}', '"a" is given twice'],
  [['s3cret'], 'expected a JSON object'],
  [{ a: 's3cret' }, 'grant "a": expected a JSON object'],
  [{ a: { s3cret: [] } }, 'grant "a": unknown member:'],
  [{ 's3cret=': {} }, "a grant's name has 1 to 64 characters"],
  [{ a: { tokens: 's3cret' } }, 'grant "a": tokens must be an array of strings'],
  [{ a: { tokens: ['s3cret\nx'] } }, 'grant "a": a token must be one line'],
  [{ 's3cret-0123456789': { name: 'a' } }, 'line 1: grant "…": unknown member "name"'],
  [{ 'a-long-name-of-a-team': { tokens: [7] } }, 'grant "a-long-name-of-a-team": tokens must be'],
  [{ a: { read: null } }, 'grant "a": read must be an array of strings'],
  [{ a: { append: ['s3cret*'] } }, 'grant "a": append takes stream name prefixes without wildcards'],
  [{ a: { tokens: ['s3cret'] }, b: { tokens: [' s3cret'] } }, 'grant "b": shares a token with grant "a"'],
  [{ a: { tokens: ['s3cret'] } }, 'line 1: grant "a": has neither append nor read. Write "read": [""] to read'],
  [{ a: {}, 's3cret-0123456789': {} }, 'grant "a": has neither append nor read; line 1: grant "…": has neither'],
  [{ a: { tokens: ['api'], read: [] } }, 'grant "a": shares a token with API_TOKEN'],
  [{ a: { amqpDefault: 'true' } }, 'amqpDefault must be true or false'],
  [{ a: { amqpDefault: true }, b: { amqpDefault: true } }, 'grant "b": amqpDefault is already set for "a"'],
])('the file %j prevents startup with "%s", and no token is quoted', (content, cause) => {
  expect(() => grantsOf(content)).toThrow(cause);
  expect(() => grantsOf(content)).not.toThrow('s3cret');
});

test('GRANTS_FILE requires API_TOKEN', () => {
  expect(() => grantsOf(TEXT, { APPEND_TOKEN: 'append' })).toThrow(/GRANTS_FILE +needs API_TOKEN/);
});

test('--print-config shows only the path of the file', () => {
  const env = envOf(TEXT);
  expect(JSON.parse(shownSettings(masterValues(env))).GRANTS_FILE).toBe(env.GRANTS_FILE);
});
