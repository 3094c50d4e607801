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
