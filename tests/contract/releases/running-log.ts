/**
 * Records what the built programs write for a running log: its store and its backups, before and after
 * a trim. entries.ndjson has the entries as the log served them: four of whole.backup and store-whole,
 * two of increment.backup, and the one that the trim keeps. The increment is a unit in two streams.
 */
import { ok } from 'node:assert';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { RlogClient } from '#client/client';
import { provideBroker } from '#launcher/broker/provide';
import { retry } from '#launcher/broker/retry';
import { freePortRow } from '#testing/free-port-row';
import { saveStore } from './ballast';

const RLOG = join(__dirname, '../../../dist/packages/cli/main.js');
const SEGMENT = 'master/0000000000000001.log';
const SEGMENT_BYTES = 64 * 2 ** 20;

/** Starts a log with a broker of its own, and writes the recording into `folder`. */
export async function recordRunningLog(folder: string): Promise<void> {
  const data = mkdtempSync(join(tmpdir(), 'rlog-recording-'));
  const log = (line: string): boolean => process.stderr.write(`${line}\n`);
  const broker = await provideBroker({ name: 'rlog-recording', env: { ...process.env, AMQP_URL: undefined }, log });
  const env = { AMQP_URL: broker.amqpUrl, RLOG_DATA: data, HOME: data };
  const rlog = (...args: string[]): Buffer => execFileSync(process.execPath, [RLOG, ...args], { cwd: folder, env });
  const port = await freePortRow(1);
  const args = [RLOG, 'up', '--data', data, '--secondaries=0', `--port=${port}`];
  const launcher = spawn(process.execPath, args, { env, stdio: ['ignore', 'pipe', 'inherit'] });
  const exited = once(launcher, 'exit');
  try {
    for await (const line of createInterface({ input: launcher.stdout })) if (line.startsWith('Ctrl-C')) break;
    const keepStore = (name: string): void => {
      rlog('stop', 'master', '--data', data);
      saveStore({ dataDir: join(data, 'master'), recorded: join(folder, name) });
    };
    rlog('append', 'hello');
    for (const [at, message] of ['Привіт 👋', 'two\nlines', '{"seq":1}'].entries())
      rlog('append', message, `--id=id-${at}`);
    rlog('backup', 'whole.backup');
    keepStore('store-whole');
    rlog('start', 'master', '--data', data);
    const client = new RlogClient({ urls: [`http://127.0.0.1:${port}`] });
    await client.appendMany([
      { message: 'after a restart', stream: 'a', type: 'opened', headers: { by: 'Ölga' }, expectedVersion: 0 },
      { message: 'last', stream: 'b' },
    ]);
    rlog('backup', 'increment.backup', '--since', 'whole.backup');
    const entries = rlog('list', '--json');
    const first = await fillSegment(client, join(data, SEGMENT));
    rlog('trim', `${first}`, '--yes');
    await retry(async () => ok(!existsSync(join(data, SEGMENT))), { boundMs: 30_000, everyMs: 100 });
    writeFileSync(join(folder, 'entries.ndjson'), Buffer.concat([entries, rlog('list', '--json')]));
    rlog('backup', 'trimmed.backup');
    keepStore('store-trimmed');
  } finally {
    launcher.kill();
    await exited;
    await broker.stop();
    rmSync(data, { recursive: true });
  }
}

/**
 * A trim writes a snapshot only when it frees a whole segment. The last entries are small, so that the
 * next segment is. @returns the seq of an entry in the next segment
 */
async function fillSegment(client: RlogClient, segment: string): Promise<number> {
  for (let size = 0; size < statSync(segment).size;) {
    size = statSync(segment).size;
    await client.append('x'.repeat(Math.max(1, Math.min(1e6, SEGMENT_BYTES - size - 500))));
  }
  return (await client.append('kept')).seq;
}
