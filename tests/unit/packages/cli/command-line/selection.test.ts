/** The filters of `rlog list` and `rlog tail`, against a master in this process. */
import { RlogClient } from '#client/client';
import { eventually } from '#tests/support/eventually';
import { startLoneMaster, trimmableStore } from '#tests/support/http/lone-master';
import { runRlog } from '#tests/support/run-rlog';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

let master: Awaited<ReturnType<typeof startLoneMaster>>;
let log: RlogClient;

const rlog = (command, world = {}) => runRlog([...command.split(' '), '--url', master.url], world);
const add = (stream, type) => log.append('m', { stream, type, headers: { of: `a=${stream}` }, w: 'majority' });

beforeAll(async () => {
  master = await startLoneMaster(undefined, { store: await trimmableStore() });
  log = new RlogClient({ urls: [master.url] });
  for (const each of ['old paid', 'order-1 paid', 'order-1 a,b', 'old paid', 'order-2 paid', 'user-1 paid'])
    await add(...each.split(' '));
  await log.append('{}', { stream: 'mailer', expectedVersion: 0, position: 6, w: 'majority' });
  await rlog('trim 2 --yes');
});
afterAll(() => master.stop());

const UNSEARCHED = 'rlog: the entries before 2 were trimmed, and not searched';

it.each([
  ['list --prefix order-', [2, 3, 5], UNSEARCHED],
  ['list --prefix order- --from 2', [2, 3, 5]],
  ['list --prefix order- --from 3 --reverse', [3, 2], UNSEARCHED],
  ['list --header of=a=order-1', [2, 3], UNSEARCHED],
  ['tail --header of=a=order-1 -n 1', [3]],
  ['list --stream order-3', [], 'rlog: there is no stream "order-3"; rlog streams lists those that exist'],
  ['list --stream order-1 --type none', []],
  ['list --prefix order- --type paid --reverse --limit 1', [5]],
  ['list --type a,b --type none', [3], UNSEARCHED],
  ['list --no-positions --from 6', [6]],
  ['list --from 6', [6, 7]],
  ['list --stream mailer', [7]],
  ['list --prefix mail --from 2', []],
  ['list --prefix mail --from 2 --positions', [7]],
  ['tail --prefix mail --prefix user- -n 1', [6]],
  ['tail --prefix mail --prefix user- -n 1 --positions', [7]],
  ['list --from 6 --committed --linearizable', [6, 7]],
  ['tail -n 2', [6, 7]],
  ['tail -n 0', []],
  ['list --stream order-1 --from-version 2', [3]],
  ['tail --prefix order- -n 2', [3, 5]],
  ['tail --prefix order- -n 0', []],
  ['tail --no-positions -n 1', [6]],
  ['tail --type none', [], UNSEARCHED],
  ['tail --stream order-1 --type paid -n 1', [2]],
  ['tail --stream old --type paid', [4]],
  ['tail --stream order-1 --from-version 2', [3]],
])('%s prints the entries %j', async (...[command, seqs, notice = '']) => {
  const { out, code, complaints } = await rlog(command);
  expect([code, complaints.trim()]).toEqual([0, notice]);
  expect((out.match(/^\d+/gm) ?? []).map(Number)).toEqual(seqs);
});

it.each([
  ['--prefix order-', [2, 3, 5], UNSEARCHED],
  ['--prefix order- --prefix user- --type paid --from 3', [5, 6]],
  ['--header of=a=order-1', [2, 3], UNSEARCHED],
  ['--no-positions --from 6', [6]],
  ['--prefix mail --positions --from 2', [7]],
])('export %s writes the entries %j', async (...[options, seqs, notice = '']) => {
  const { out, code, complaints } = await rlog(`export ${options}`);
  expect([code, complaints.trim()]).toEqual([0, notice]);
  expect(
    out
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line).seq),
  ).toEqual(seqs);
});

it('export omits no position', async () => {
  expect(JSON.parse((await rlog('export --from 7')).out)).toMatchObject({ stream: 'mailer', position: 6 });
});

it('streams lists those with a retained entry, and says when there is none', async () => {
  expect((await rlog('streams --prefix o')).out).toBe('order-2\t1\t5\t1\t-\nold\t2\t4\t2\t-\norder-1\t2\t3\t1\t-\n');
  expect((await rlog('streams --limit 1 --json')).out).toBe((await rlog('stream mailer --json')).out);
  expect((await rlog('streams --limit 1', { isTerminal: true })).out).toMatch(
    /^STREAM +VERSION.*\nmailer +1 +7 +1 +6\n$/,
  );
  expect(await rlog('streams --prefix x')).toMatchObject({
    code: 0,
    out: '',
    complaints: expect.stringMatching(/no stream/),
  });
});

it.each([
  ['list --header of', /must be NAME=VALUE/],
  ['list --positions --no-positions', /mutually exclusive/],
  ['get 1 --committed --uncommitted', /mutually exclusive/],
  ['streams --linearizable --allow-stale', /mutually exclusive/],
  ['tail -f --linearizable', /mutually exclusive/],
  ['list --from-version 2', /needs --stream/],
  ['tail --stream a --from-version 2 --from 1', /mutually exclusive/],
  ['list --prefix order*', /--prefix must have/],
  [`list ${Array.from({ length: 33 }, (_, at) => `--type t${at}`).join(' ')}`, /at most 32/],
])('wrong use %# names its cause', async (command, cause) => {
  expect(await rlog(command)).toMatchObject({ code: 2, complaints: expect.stringMatching(cause) });
});

it('a filtered tail prints its matches, and nothing for its progress', async () => {
  const stop = new AbortController();
  const lines = [];
  const write = async (text) => void lines.push(JSON.parse(text));
  const tail = rlog('tail -f -n 1 --prefix order- --json', { write, signal: stop.signal });
  await eventually('it prints the last match', () => expect(lines).not.toEqual([]));
  const { seq } = await add('order-3', 'paid');
  await eventually('it follows', () => expect(lines.at(-1)).toMatchObject({ seq }));
  stop.abort();
  expect(await tail).toMatchObject({ code: 0, complaints: '' });
  expect(lines).toMatchObject([{ stream: 'order-2' }, { stream: 'order-3' }]);
});

it('tail says when a stream is all trimmed', async () => {
  await rlog('trim 5 --yes');
  expect(await rlog('tail --stream old')).toMatchObject({
    code: 0,
    out: '',
    complaints: expect.stringMatching(/all entries.*trimmed/),
  });
});
