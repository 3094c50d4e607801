import { execFileSync } from 'node:child_process';
import { isoTimeOf } from '#process/iso-time';

const NINE = Date.UTC(2027, 0, 31, 9);

test.each([
  ['2027-01-31T09:00:00Z', NINE],
  ['2027-01-31t09:00z', NINE],
  ['2027-01-31T10:30:00+01:30', NINE],
  ['2027-01-31T04:00:00-0500', NINE],
  ['2027-01-31 09:00:00+00', NINE],
  ['20270131T090000Z', NINE],
  ['2027-01-31T09:00:00,25Z', NINE + 250],
  ['2027-01-31T09:00:00.001000+00:00', NINE + 1],
  ['2027-01-31T09:00:00.0010001Z', NINE + 2],
  ['+002027-01-31T09:00Z', NINE],
  ['+275760-09-13T00:00:00.000Z', 8.64e15],
])('%s is a time', (text, ms) => expect(isoTimeOf(text)).toEqual({ ms }));

test.each([
  ['2027-01-31', 'a zone'],
  ['2027-01-31T09:00:00', 'a zone'],
  ['2027-01-31T09:00:00 01:00', '%2B'],
  ['2027-02-30T09:00:00Z', 'exist'],
  ['2027-01-31T24:00:00Z', 'exist'],
  ['2027-01-31T09:00:00+01:60', 'exist'],
])('%s is refused for its cause', (text, cause) =>
  expect(isoTimeOf(text)).toEqual({ fault: expect.stringContaining(cause) }),
);

test.each(['', '1801386000', '2h', 'Sun, 31 Jan 2027 09:00:00 GMT'])('"%s" has another format', (text) =>
  expect(isoTimeOf(text)).toBeNull(),
);

test.each([
  ['2027-01-31T09:00:00.0019Z', NINE + 1, NINE + 2],
  ['2027-01-31T09:00:00.0010000000001Z', NINE + 1, NINE + 2],
  ['2027-01-31T09:00:00.0010000000000Z', NINE + 1, NINE + 1],
  ['1969-12-31T23:59:59.9995Z', -1, 0],
])('%s is rounded down only on request', (text, down, up) => {
  expect([isoTimeOf(text, { roundsDown: true }), isoTimeOf(text)]).toEqual([{ ms: down }, { ms: up }]);
});

test.each([
  ['2027-01-31', { ms: Date.UTC(2027, 0, 31) }],
  ['2027-01-31T24:00:00.000+01:00', { ms: Date.UTC(2027, 0, 31, 23) }],
  ['2027-02-30', { fault: expect.stringContaining('exist') }],
  ['2027-02-29T24:00Z', { fault: expect.stringContaining('exist') }],
  ['2027-01-31T24:01Z', { fault: expect.stringContaining('exist') }],
  ['2027-01-31T24:00:00.0001Z', { fault: expect.stringContaining('exist') }],
  ['2027-01-31T09:00', { fault: expect.stringContaining('a zone') }],
])('with allowsMidnight, %s gives %j', (text, result) => {
  expect(isoTimeOf(text, { allowsMidnight: true })).toEqual(result);
});

test('with allowsLocalTime, a time of day without a zone is in the zone of the process, but a date is in UTC', () => {
  const texts = ['2027-01-31T10:00', '2027-07-31 11:00:00.25', '2027-01-31T09:00Z', '2027-01-31'];
  const script = `const { isoTimeOf } = require(${JSON.stringify(require.resolve('#process/iso-time'))});
    const rules = { allowsLocalTime: true, allowsMidnight: true };
    console.log(JSON.stringify(process.argv.slice(1).map((text) => isoTimeOf(text, rules).ms)));`;
  const env = { ...process.env, TZ: 'Europe/Berlin' };
  const output = execFileSync(process.execPath, ['--require', 'tsx/cjs', '--eval', script, ...texts], { env });
  expect(JSON.parse(String(output))).toEqual([NINE, Date.UTC(2027, 6, 31, 9, 0, 0, 250), NINE, Date.UTC(2027, 0, 31)]);
});
