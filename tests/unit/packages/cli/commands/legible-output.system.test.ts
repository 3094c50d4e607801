/** Output stays on its lines for every reader, and messages show invisible characters. */
import { log, rlog } from './importing';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const MESSAGE = 'a\u2028b\u2029c\u0085d\u001ce\u000bf\u200bg';
/** The characters besides LF at which Python's `splitlines` ends a line. */
const BREAKS = ['\r', '\v', '\f', '\u001c', '\u001d', '\u001e', '\u0085', '\u2028', '\u2029'];

it.each(['export', 'list --json', 'tail --json', 'get 1 --json'])('rlog %s prints one line', async (command) => {
  await log.append(MESSAGE);
  const { out } = await rlog(command.split(' '));
  expect(BREAKS.filter((character) => out.includes(character))).toEqual([]);
  expect([JSON.parse(out).message, out.includes('\u200b')]).toEqual([MESSAGE, true]);
});

it('a row escapes the line breaks, and rlog get keeps every byte', async () => {
  await log.append(MESSAGE);
  expect((await rlog(['list'])).out).toBe('1\ta\\u2028b\\u2029c\\u0085d\\u001ce\\u000bf\u200bg\n');
  expect((await rlog(['get', '1'])).out).toBe(`${MESSAGE}\n`);
});

it.each([
  [['append', 'x', '--stream', 'a\u200b'], 'a\\u200b'],
  [['append', 'x', '--expect\u00a0version=1'], '--expect\\u00a0version'],
  [['\ufeffappend'], '\\ufeffappend'],
  [['import', 'no\u202efile'], 'no\\u202efile'],
  [['members', 'remove', 'b\u200e'], 'b\\u200e'],
])('rlog %j shows %s', async (args, shown) => {
  const { complaints, questions } = await rlog(args);
  expect(complaints + questions.join()).toContain(shown);
});
