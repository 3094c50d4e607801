/**
 * Runs the commands of docs/operations/bad-release.md as the page prints them, on a log with grants. The
 * tenant `acme` has two bad releases. The first is corrected and erased, and the second is undone by a
 * restore, which the tenant `beta` must not notice.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { RlogClient } from '#client/client';
import { eventually } from '#tests/support/eventually';
import { writeGrants } from '#tests/support/grants';
import { onShared, RealCluster } from '#tests/support/real/cluster';
import { needing } from '#tests/support/requirements';
import { runRlog } from '#tests/support/run-rlog';

const ROOT = join(__dirname, '../../..');
const PAGE = readFileSync(join(ROOT, 'docs/operations/bad-release.md'), 'utf8');
const BLOCKS = [...PAGE.matchAll(/```sh\n(.*?)```/gs)].map(([, block]) => block);
const [FIND, CORRECT, ERASE, SAVE, REVIEW, CHECK, IMPORT] = BLOCKS;
/** An operator confirms an erasure at the prompt, and a test has no terminal for that. */
const RLOG = `rlog() {
  if [ "$1" = erase ]; then set -- "$@" --yes; fi
  "${process.execPath}" "${join(ROOT, 'dist/packages/cli/main.js')}" "$@"
}`;
const TOKEN = 'api-token';
const GRANTS = { shop: { tokens: ['shop-token'], append: [''] } };
const EMAIL = 'ann@example.com';

let cluster: RealCluster;
let [admin, shop]: RlogClient[] = [];

const step = (name, play) =>
  needing('bash and jq')(
    name,
    onShared(() => cluster, play),
  );
const backups = () => `${cluster.dataDirOf('backups')}/`;
const entriesOf = (options = {}) => Array.fromAsync(admin.read(options));
const idsOf = async (stream) => (await entriesOf({ stream })).map(({ id }) => id);
const append = (id, stream, type, more = {}) => shop.append('{}', { id, stream, type, ...more });

async function startNodes(env = {}) {
  await Promise.all([cluster.startMaster(env), cluster.startSecondary('secondary-1', env)]);
  const urls = cluster.nodes.map(({ url }) => url);
  [admin, shop] = [TOKEN, 'shop-token'].map((token) => new RlogClient({ urls, token }));
  await eventually('the secondary votes', async () => expect(await admin.members()).toMatchObject([{ voter: true }]));
}

/** Returns a time that is later than that of every entry so far. */
async function deploy(): Promise<string> {
  const [{ ts }] = await entriesOf({ order: 'desc', limit: 1 });
  await eventually('the clock has passed the last entry', () => expect(Date.now()).toBeGreaterThan(Date.parse(ts)));
  return new Date(Date.parse(ts) + 1).toISOString();
}

/** Returns an operator's shell in an empty folder. No variable passes from one block to the next. */
function shellIn(name: string, DEPLOYED: string) {
  const cwd = cluster.dataDirOf(name);
  mkdirSync(cwd);
  const attempt = async (block: string) => {
    const env = {
      ...process.env,
      RLOG_URL: cluster.nodes.map(({ url }) => url).join(),
      RLOG_TOKEN: TOKEN,
      BACKUPS: backups(),
      DATA_DIR: cluster.dataDirOf('master'),
      DEPLOYED,
    };
    const child = spawn('bash', ['-c', `${RLOG}\n${block}`], { cwd, env, stdio: ['ignore', 'pipe', 'pipe'] });
    const [out, complaints, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')]);
    return { code, out, complaints };
  };
  const run = async (...blocks: string[]) => {
    let out = '';
    for (const block of blocks) {
      const ran = await attempt(block);
      expect(ran).toEqual({ ...ran, code: 0 });
      out = ran.out;
    }
    return out;
  };
  return { cwd, attempt, run };
}

/** Runs a consumer until it has caught up, and returns the ids of the reminders that it has mailed. */
async function mailed(name: string): Promise<string[]> {
  const ids: string[] = [];
  const consumer = shop.consume(name, { types: ['reminder'] }, (entries) => {
    ids.push(...entries.map(({ id }) => id));
    return entries.map(({ id }) => ({ stream: `sent.${name}`, message: id }));
  });
  await consumer.caughtUp();
  await consumer.stop();
  return ids;
}

/** Brings a read model of Ann's email up to date, from a dump or from nothing. */
async function projected(dump = { email: null, token: undefined }) {
  const model = { ...dump };
  const subscription = admin.subscribe({ stream: 'acme.ann', after: dump.token }, (entries, { token }) => {
    for (const { type, message } of entries) model.email = type === 'forgotten' ? null : message || model.email;
    model.token = token;
  });
  await subscription.caughtUp();
  await subscription.stop();
  return model;
}

beforeAll(async () => {
  const env = { API_TOKEN: TOKEN, GRANTS_FILE: writeGrants(GRANTS), DEFAULT_W: 'majority' };
  cluster = new RealCluster({ secondaries: ['secondary-1'], env });
  await startNodes();
});
afterAll(() => cluster.end());

it('knows every block of the page', () => expect(BLOCKS).toHaveLength(7));

step('bad entries are corrected once, and then erased, while the log runs', async () => {
  await append('right', 'acme.bob', 'charged');
  const shell = shellIn('first', await deploy());
  await append('wrong', 'acme.bob', 'charged');
  await append('other', 'beta.eve', 'charged');

  await shell.run(FIND, CORRECT, CORRECT, ERASE);
  expect(await entriesOf()).toMatchObject([
    { id: 'right', message: '{}' },
    { id: 'wrong', message: '', headers: { 'rlog-erased': 'true' } },
    { id: 'other', message: '{}' },
    { stream: 'acme.bob', type: 'cancelled', message: '{"id":"wrong"}' },
  ]);
});

step('a restore drops the bad entries, and keeps numbers, positions and erasures', async () => {
  await shop.append(EMAIL, { stream: 'acme.ann', type: 'email' });
  await append('r0', 'beta.eve', 'reminder');
  for (const name of ['mailer', 'stuck']) expect(await mailed(name)).toEqual(['r0']);
  const dump = await projected();
  expect(dump.email).toBe(EMAIL);

  // The first bad entry is the second of an atomic append, so the restore ends before the chosen point.
  const deployed = await deploy();
  await shop.appendMany([
    { id: 'in-unit', stream: 'beta.eve', message: '{}' },
    { id: 'bad-1', stream: 'acme.bob', message: '{}' },
  ]);
  await append('bad-reminder', 'acme.bob', 'reminder');
  await append('invoice', 'beta.invoice-42', 'issued', { expectedVersion: 0 });
  await append('r1', 'beta.eve', 'reminder');
  await append('r2', 'beta.eve', 'reminder');
  await shop.append(EMAIL, { id: 'second-email', stream: 'beta.ann', type: 'email' });
  // The timer's chain still holds the email, and also has the moment to which the log is restored.
  const environment = { RLOG_URL: cluster.master.url, RLOG_TOKEN: TOKEN };
  expect(await runRlog(['backup', backups()], { environment })).toMatchObject({ code: 0 });
  await admin.erase({ stream: ['acme.ann', 'beta.ann'], notice: 'forgotten' });
  expect(await mailed('mailer')).toEqual(['bad-reminder', 'r1', 'r2']);
  expect(await mailed('newcomer')).toEqual(['r0', 'bad-reminder', 'r1', 'r2']);
  const lateDump = await projected(dump);
  await append('after-bad', 'acme.bob', 'paid');
  await append('r3', 'beta.eve', 'reminder');

  // The operator deletes the line of a good entry. The notice stays among the bad ones, by mistake.
  const EDIT = 'grep -v after-bad bad.ndjson > edited && mv edited bad.ndjson && grep -q forgotten bad.ndjson';
  const [outdated, unerased, shell] = ['outdated', 'unerased', 'second'].map((name) => shellIn(name, deployed));
  await outdated.run(FIND, EDIT, SAVE);
  await append('r4', 'beta.eve', 'reminder');
  await append('late', 'beta.late', 'email');
  await unerased.run(FIND, EDIT, SAVE);
  await admin.erase({ stream: 'beta.late', notice: false });
  const doubtful = (await shell.run(FIND, EDIT, SAVE, REVIEW)).trimEnd().split('\n');
  expect(doubtful.map((line) => JSON.parse(line))).toMatchObject([
    { id: 'in-unit' },
    { type: 'forgotten' },
    { id: 'after-bad' },
  ]);

  await Promise.all(cluster.nodes.map((node) => node.stop()));
  for (const early of [outdated, unerased])
    expect(await early.attempt(CHECK)).toMatchObject({ code: 1, out: 'false\n' });
  await shell.run(CHECK);
  for (const { id } of cluster.nodes) renameSync(cluster.dataDirOf(id), cluster.dataDirOf(`${id}.old`));
  renameSync(join(shell.cwd, 'restored'), cluster.dataDirOf('master'));
  await startNodes({ LOG_ID: JSON.parse(readFileSync(join(shell.cwd, 'restored.json'), 'utf8')).log });

  // The restore alone does all three harms.
  expect(await idsOf('beta.invoice-42')).toEqual([]);
  expect(await idsOf('sent.mailer')).toHaveLength(1);
  expect((await projected(dump)).email).toBe(EMAIL);

  await shell.run(IMPORT);

  const taken = append('rival', 'beta.invoice-42', 'issued', { expectedVersion: 0 });
  await expect(taken).rejects.toMatchObject({ kind: 'wrong-expected-version' });
  expect(await append('invoice', 'beta.invoice-42', 'issued')).toMatchObject({ repeated: true, version: 1 });
  expect(await entriesOf({ stream: 'beta.invoice-42' })).toMatchObject([{ headers: { 'rlog-writer': 'shop' } }]);

  expect(await mailed('mailer')).toEqual(['r3', 'r4']);
  expect(await mailed('newcomer')).toEqual(['r3', 'r4']);
  expect(await mailed('stuck')).toEqual(['r1', 'r2', 'r3', 'r4']);
  const sent = (await entriesOf({ stream: 'sent.mailer' })).map(({ message }) => message);
  expect(sent).toEqual(['r0', 'bad-reminder', 'r1', 'r2', 'r3', 'r4']);

  expect((await projected(dump)).email).toBeNull();
  await expect(projected(lateDump)).rejects.toMatchObject({ reason: 'other-history' });
  for (const stream of ['acme.ann', 'beta.ann']) {
    const [blank, notice] = await entriesOf({ stream });
    expect(blank).toMatchObject({ message: '', headers: { 'rlog-erased': 'true' } });
    expect(notice.headers).toEqual({ 'rlog-erasure-notice': 'true' });
  }

  expect(await idsOf('acme.bob')).toEqual(['right', 'wrong', 'cancel-wrong', 'after-bad']);
  expect(await idsOf('beta.eve')).toEqual(['other', 'r0', 'in-unit', 'r1', 'r2', 'r3', 'r4']);
});
