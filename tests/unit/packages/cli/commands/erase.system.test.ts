/** `rlog restore --erase`, from real files into a real folder. */
import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { presenceOf } from '#protocol/position';
import { entryOf } from '#protocol/record';
import { judge } from '#protocol/resume-token';
import { openLogStore } from '#storage/open';
import { NO_LIMITS, RecordSource } from '#tests/contract/log-records';
import { RECORDED } from '#tests/contract/releases/recording';
import { backupBytes, FakeBackups } from '#tests/support/fakes/backups';
import { filesWith } from '#tests/support/files-with';
import { runRlog } from '#tests/support/run-rlog';

const SECRET = 'hunter2';
const MARK = { 'rlog-erased': 'true' };
const [FIRST_REIGN, SECOND_REIGN] = ['0000000000000001', '0000000000000002'];

let folder: string;
let data: string;
const stores = [];

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'rlog-erase-'));
});
afterEach(async () => {
  for (const store of stores.splice(0)) await store.close();
  rmSync(folder, { recursive: true });
});

/** Entry 1 precedes the format record, 2 and 3 are a unit, 5 is a position and 6 a fence. */
async function logWith(secret = SECRET, trimTo = 1) {
  const [source, log] = [new RecordSource(), new FakeBackups()];
  const user = { stream: 'user', type: 'set', headers: { note: secret }, message: secret };
  await log.append(
    ...[source.epochRecord(), source.membersRecord(['b']), source.entry({ id: 'e1', message: secret })],
    ...[source.formatRecord(), source.entry({ id: 'e2', part: [1, 2], version: 1, ...user })],
    ...[source.entry({ id: 'e3', part: [2, 2], stream: 'other', version: 1 }), source.epochRecord()],
    source.entry({ id: 'e4', version: 2, ...user }),
    source.entry({ id: 'e5', stream: 'mailer', version: 1, position: 4, message: '{}' }),
    source.entry({ id: 'e6', stream: 'mailer', version: 2, type: 'rlog.fence' }),
    ...(trimTo > 1 ? [source.trimRecord(trimTo)] : []),
  );
  return log;
}

const line = (seq, more = {}) => `${JSON.stringify({ seq, id: `e${seq}`, ...more })}\n`;

async function erase(log, list, ...more) {
  data = join(mkdtempSync(join(folder, 'new-')), 'master');
  writeFileSync(join(folder, 'backup'), await backupBytes(log));
  if (list !== null) writeFileSync(join(folder, 'list'), list);
  const listed = list === null ? [] : ['--erase', join(folder, 'list')];
  return runRlog(['restore', join(folder, 'backup'), '--data', data, ...listed, ...more], {});
}

async function restored() {
  const { store } = await openLogStore({ kind: 'disk', dataDir: data, logName: 'rlog', logId: null });
  stores.push(store);
  return store;
}

async function entriesOf(store) {
  const records = await store.read(store.baseIndex + 1, NO_LIMITS);
  return records.filter(({ control }) => control === null).map(({ bytes }) => ({ ...entryOf(bytes), epoch: 0 }));
}

it('blanks or masks the listed entries by their last line, and changes nothing else', async () => {
  const [log, mask] = [await logWith(), { message: '"é\n"', headers: { why: 'leak' } }];
  const { code, out, complaints } = await erase(log, line(4) + line(1, mask) + line(2) + line(1) + line(4, mask));
  expect([code, complaints, filesWith(data, SECRET)]).toEqual([0, '', []]);
  const [store, blank] = [await restored(), { message: '', headers: MARK }];
  const changes = { 1: blank, 2: blank, 4: { ...mask, headers: { why: 'leak', ...MARK } } };
  expect(await entriesOf(store)).toEqual(
    (await entriesOf(log.store)).map((each) => ({ ...each, ...changes[each.seq] })),
  );
  expect(store.opened.formatAt(store.opened.indexOf(1))).toBe(3);
  for (const part of ['3 replaced', 'secondary-1 at 2026-05-01', 'after seq 6', 'delete_queue rlog.entries.b'])
    expect(out).toContain(part);
  expect(out).toContain(`LOG_ID=${store.opened.identity}`);
});

it('keeps a secret that the list misses, where a search of the files finds it', async () => {
  await erase(await logWith(), line(1) + line(2));
  expect(filesWith(data, SECRET)).toHaveLength(1);
});

it('prints steps for the broker and its readers, but deletes nothing for a copy with another name', async () => {
  const stepsFor = async (name) =>
    (await erase(await logWith(), line(1), '--log-name', name)).out.split('To finish')[1];
  expect(await stepsFor('rlog')).toMatch(/delete_queue.*this log alone.*drained.*remain in.*offset "first"/s);
  const drill = await stepsFor('drill');
  expect(drill).toMatch(/LOG_NAME=drill.*log rlog and its backups still hold/s);
  expect(drill).not.toMatch(/delete/i);
});

it('blanks whole streams, also where the list has a mask', async () => {
  await erase(await logWith(), line(4, { message: 'mask' }), '--erase-stream', 'user', '--erase-stream', 'other');
  const messages = (await entriesOf(await restored())).map(({ message }) => message);
  expect(messages).toEqual([SECRET, '', '', '', '{}', 'message 6']);
});

it('backups that differ only in the secret give equal entries and id-index values', async () => {
  const results = [];
  for (const secret of [SECRET, 'another, longer one']) {
    await erase(await logWith(secret, 2), line(1), '--erase-stream', 'user');
    const store = await restored();
    const entries = await entriesOf(store);
    await store.dropUpTo(store.durableIndex, true);
    const blank = { e1: { message: '' }, e2: { message: '', stream: 'user', type: 'set' } };
    expect(Object.entries(blank).map(([id, content]) => store.hadText(id, content))).toEqual([null, null]);
    results.push(entries);
  }
  expect(results[0]).toEqual(results[1]);
});

it('drops the trimmed entries of the backup, and warns of lines that erase no message', async () => {
  const list = line(2) + line(3, { message: 'message 3' }) + line(4) + line(9);
  const { out } = await erase(await logWith(SECRET, 3), list, '--json');
  expect(JSON.parse(out).erased).toEqual({ replaced: 2, sameMessage: 1, unblanked: 0, trimmed: 1, beyond: 1 });
  expect(filesWith(data, SECRET)).toEqual([]);
  expect((await erase(await logWith(SECRET, 3), list)).complaints).toMatch(/trimmed.*Beyond.*repeats the message/s);
});

it('counts a unit that --until leaves out as beyond the log', async () => {
  const { out } = await erase(await logWith(), line(1) + line(2), '--until', '2', '--json');
  expect(JSON.parse(out)).toMatchObject({ last: 1, erased: { replaced: 1, beyond: 1 } });
});

it('undoes no trim with --until', async () => {
  const { out } = await erase(await logWith(SECRET, 4), line(4), '--until', '6', '--json');
  expect([JSON.parse(out).first, filesWith(data, SECRET)]).toEqual([4, []]);
});

it('warns of a mask for an entry that an earlier erasure has blanked', async () => {
  const list = line(4, { message: 'Ann, card XXXX' });
  await erase(await logWith(), list, '--erase-stream', 'user');
  expect((await erase(new FakeBackups(await restored()), list)).complaints).toMatch(/1 entry that an earlier erasure/);
});

const CLEAN = line(1) + line(2) + line(4);
it.each([
  ['a byte order mark, CRLF and blank lines', `\ufeff${CLEAN.replaceAll('\n', '\r\n\r\n')}`],
  ['UTF-16', Buffer.from(`\ufeff${CLEAN}`, 'utf16le')],
  ["jq's indentation and nulls", CLEAN.replaceAll('}', ',\n  "headers": null\n}')],
  ['an array', `[${CLEAN.trim().replaceAll('\n', ',')}]`],
])('reads a list with %s', async (_, list) => {
  expect([(await erase(await logWith(), list)).code, filesWith(data, SECRET)]).toEqual([0, []]);
});

it('erases from a state before the format record', async () => {
  expect(await erase(await logWith(), line(1), '--until', '1')).toMatchObject({ code: 0 });
  expect(filesWith(data, SECRET)).toEqual([]);
  expect(await entriesOf(await restored())).toMatchObject([{ seq: 1, id: 'e1', message: '', headers: MARK }]);
});

it.each([
  [1, 'whole.backup'],
  [2, 'trimmed.backup'],
])('erases from a recorded backup of version %i', async (_, file) => {
  const restore = async (input: readonly string[], ...more: string[]) => {
    data = join(mkdtempSync(join(folder, 'new-')), 'master');
    const args = ['restore', join(RECORDED, '0.2.0-4f3fc41', file), '--data', data, ...more];
    expect(await runRlog(args, { input })).toMatchObject({ code: 0 });
    return entriesOf(await restored());
  };
  const last = (await restore([])).at(-1);
  const erased = await restore([JSON.stringify({ seq: last.seq, id: last.id })], '--erase', '-');
  expect(erased.at(-1)).toEqual({ ...last, message: '', headers: MARK });
});

const FULL = Object.fromEntries(Array.from({ length: 32 }, (_, at) => [`h${at}`, SECRET]));
it.each([
  [/line 2 is not a JSON object/, `{"message":${SECRET}}`],
  [/line 2 is not a JSON object/, SECRET],
  [/line 2 has unknown members/, line(2, { [SECRET]: 1 })],
  [/line 2 needs a seq/, line(SECRET)],
  [/line 2 needs the entry's id/, '{"seq":2}'],
  [/line 2 has a message that is no string/, line(2, { message: [SECRET] })],
  [/line 2 has a message .* at most/, line(2, { message: SECRET.repeat(400_000) })],
  [/line 2 has invalid headers/, line(2, { headers: { [`${SECRET}!`]: '' } })],
  [/line 2 has invalid headers/, line(2, { headers: FULL })],
  [/line 2 of the list has another id/, line(2, { id: SECRET })],
  [/line 2 .* position or fence/, line(5)],
  [/line 2 .* position or fence/, line(6)],
  [/stream mailer .* position or fence/, '', '--erase-stream', 'mailer'],
  [/no restored entry is in the stream usr$/m, '', '--erase-stream', 'usr', '--erase-stream', 'user'],
  [/--erase-stream/, '', '--erase-stream', ''],
  [/--same-log cannot erase/, '', '--same-log'],
])('refuses with %p, quotes nothing and leaves nothing', async (cause, second, ...more) => {
  const { code, out, complaints } = await erase(await logWith(), line(1) + second, ...more);
  expect([code > 0, out, complaints]).toEqual([true, '', expect.stringMatching(cause)]);
  expect(complaints).not.toContain(SECRET);
  expect(existsSync(data) ? readdirSync(data) : []).toEqual([]);
});

it('refuses an empty list, and an empty name of one', async () => {
  expect(await erase(await logWith(), '\n')).toMatchObject({ code: 1, complaints: expect.stringMatching(/no entry/) });
  expect(await erase(await logWith(), null, '--erase', '')).toMatchObject({ code: 2 });
});

it('refuses a list of over 64 MiB, and leaves nothing', async () => {
  const message = 'x'.repeat(1_000_000);
  const list = Array.from({ length: 68 }, (_, at) => line(at + 1, { message })).join('');
  const { code, complaints } = await erase(await logWith(), list);
  expect([code, complaints]).toEqual([1, expect.stringMatching(/68.*limit of 64 MiB/)]);
  expect(existsSync(data) ? readdirSync(data) : []).toEqual([]);
});

it.each([1, 3])('tokens survive two erasures and a plain restore (first entry: %i)', async (first) => {
  await erase(await logWith(SECRET, first), line(4));
  await erase(new FakeBackups(await restored()), line(3));
  const twice = await restored();
  const verdicts = ({ opened }, named, lag = {}) => {
    const token = { seq: 4, epoch: 2, reign: SECOND_REIGN, commit: 4, log: FIRST_REIGN, ...named };
    const place = { log: opened.identity, first: 1, head: 6, commit: 6, logHead: 6, ...lag };
    return `${presenceOf(token, place, opened, null)} ${judge(token, place, opened).verdict}`;
  };
  for (const named of [{}, { seq: 0, reign: '' }, { seq: 2, reign: FIRST_REIGN }, { log: `${FIRST_REIGN}/forced` }])
    expect(verdicts(twice, named)).toBe('held goOn');
  for (const named of [{ seq: 7 }, { reign: FIRST_REIGN }, { log: 'other' }, { seq: 0, log: 'other' }])
    expect(verdicts(twice, named)).toBe('lost reset');
  for (const logHead of [6, null]) expect(verdicts(twice, {}, { head: 3, commit: 3, logHead })).toBe('pending wait');
  await erase(new FakeBackups(twice), null);
  expect(verdicts(await restored(), {})).toBe('held goOn');
});
