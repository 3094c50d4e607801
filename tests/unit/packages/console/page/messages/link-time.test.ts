import { Refusal } from '#console/model/source';
import { linkTimeOf } from '#console/page/messages/link-time';

test.each([
  ['2027-01-31T09:00:00.000Z', Date.UTC(2027, 0, 31, 9)],
  ['2027-01-31T10:00:00+0100', Date.UTC(2027, 0, 31, 9)],
  ['2027-01-31 09:00:00+00', Date.UTC(2027, 0, 31, 9)],
  ['20270131T090000Z', Date.UTC(2027, 0, 31, 9)],
  ['2027-01-31T24:00Z', Date.UTC(2027, 1, 1)],
  ['2027-01-31', Date.UTC(2027, 0, 31)],
  ['2027-02', Date.UTC(2027, 1, 1)],
  ['2027', Date.UTC(2027, 0, 1)],
  ['2027-01-31T09:00', new Date(2027, 0, 31, 9).getTime()],
  ['2027-01-31 09:00:00.120', new Date(2027, 0, 31, 9, 0, 0, 120).getTime()],
])('a link with the time %s leads to that moment', (text, ms) => {
  expect(linkTimeOf(text)).toEqual(new Date(ms));
});

test.each([
  ['2027-02-30', 'exist'],
  ['2027-02-30T09:00:00Z', 'exist'],
  ['2027-01-31T09:00:00 01:00', '%2B'],
  ['order 7', 'ISO 8601'],
  ['+275760-09-13T00:00:00-01:00', 'ISO 8601'],
])('a link with the time %s is refused for its cause', (text, cause) => {
  const refusal = linkTimeOf(text);
  expect(refusal).toBeInstanceOf(Refusal);
  expect(refusal.message).toContain(cause);
});
