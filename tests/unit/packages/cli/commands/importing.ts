/** Gives each test a master in this process, and runs `rlog import` against it. The test mocks the broker. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { RlogClient } from '#client/client';
import { startLoneMaster, trimmableStore } from '#tests/support/http/lone-master';
import { runRlog } from '#tests/support/run-rlog';

const folder = mkdtempSync(join(tmpdir(), 'rlog-import-'));
export const FILE = join(folder, "Ann's events.json");
export let master: Awaited<ReturnType<typeof startLoneMaster>>;
export let log: RlogClient;

async function startMaster(env) {
  master = await startLoneMaster(env, { store: await trimmableStore() });
  log = new RlogClient({ urls: [master.url] });
}

export async function replaceMaster(env) {
  await master.stop();
  await startMaster(env);
}

beforeEach(() => startMaster(undefined));
afterEach(() => master.stop());
afterAll(() => rmSync(folder, { recursive: true }));

export const rlog = (args, world = {}) => runRlog([...args, '--url', master.url], world);
export const ndjson = (...values) => values.map((value) => `${JSON.stringify(value)}\n`).join('');
export const refusal = (cause) => ({ code: 1, complaints: expect.stringMatching(cause) });

export function imported(content, options = '') {
  writeFileSync(FILE, content);
  return rlog(['import', FILE, ...options.split(' ').filter(Boolean)]);
}

export async function stored() {
  const entries = [];
  for await (const entry of log.read()) entries.push(entry);
  return entries;
}
export const messages = async () => (await stored()).map(({ message }) => message);

/** A shell runs the command that ends the error. Its `rlog` hands back the arguments and the input. */
export function follow({ complaints }) {
  const [, command] = /: ((?:rlog|tail|iconv) .*)\n$/.exec(complaints.slice(complaints.lastIndexOf(' stored')));
  const script = `rlog() { printf '%s\\0' "$@" >&2; cat; }; ${command.replace('FILE', '"$0"')}`;
  const { stdout, stderr } = spawnSync('sh', ['-c', script, FILE]);
  return runRlog(stderr.toString().split('\0').slice(0, -1), { input: Readable.from([stdout]) });
}
