/** Restores beside a trim, imports at the size limit, and retries with expired ids, on real nodes. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RlogClient } from '#client/client';
import { beyondCiSample, coveredBy } from '#tests/support/ci-sample';
import { onCluster, type RealCluster, type RealNode } from '#tests/support/real/cluster';
import { runRlog } from '#tests/support/run-rlog';

const TEN = Array.from({ length: 10 }, (_, at) => ({ id: `id-${at + 1}`, message: `message ${at + 1}` }));

let folder: string;
let file: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'rlog-restore-import-'));
  file = join(folder, 'file');
});
afterEach(() => rmSync(folder, { recursive: true }));

async function rlog(node: RealNode, ...args: readonly string[]): Promise<string> {
  const ran = await runRlog(args, { environment: { RLOG_URL: node.url } });
  expect(ran).toEqual({ ...ran, code: 0 });
  return ran.out;
}

function postUnit(node: RealNode, lines: readonly unknown[]): ReturnType<RealNode['ask']> {
  const body = lines.map((line) => JSON.stringify(line)).join('\n');
  return node.ask({ method: 'POST', path: '/messages', headers: { 'Content-Type': 'application/x-ndjson' }, body });
}

/** Replaces the log by a restore of `file`. */
async function restore(cluster: RealCluster, former: RealNode, options: readonly string[]): Promise<RealNode> {
  await Promise.all(cluster.nodes.map((node) => node.kill()));
  for (const id of ['master', 'secondary-1']) rmSync(cluster.dataDirOf(id), { recursive: true });
  await cluster.loseBrokerData();
  const { log } = JSON.parse(
    await rlog(former, 'restore', file, '--data', cluster.dataDirOf('master'), '--json', ...options),
  );
  const master = await cluster.startMaster({ LOG_ID: log });
  await cluster.startSecondary('secondary-1', { LOG_ID: log });
  if (options.includes('--same-log')) await rlog(master, 'force', cluster.log, '--yes');
  await cluster.ready(master);
  return master;
}

describe.each([['a new log', []], ...beyondCiSample(['the same log', ['--same-log']])])(
  'restored as %s',
  (_, options: readonly string[]) => {
    it.each([
      ['a mistaken trim is undone', ['11'], ['--until', '10'], 1],
      ['a log that was purged inside a unit continues', ['6', '--purge'], ['--until', '10'], 6],
      ['a log that was purged entirely continues', ['11', '--purge'], [], 11],
    ])('%s', (_name, trim, until, first) =>
      onCluster({ secondaries: ['secondary-1'] }, async (cluster) => {
        const former = await cluster.start();
        expect((await postUnit(former, TEN)).status).toBe(201);
        await rlog(former, 'trim', ...trim, '--yes');
        await rlog(former, 'backup', file);
        await rlog(former, 'verify', file);
        const master = await restore(cluster, former, [...options, ...until]);
        expect((await postUnit(master, TEN)).json()).toMatchObject({ first: 1, last: 10 });
        expect((await master.post({ message: 'next', w: 'all' })).json()).toMatchObject({ seq: 11 });
        expect(await cluster.agreed(12 - first)).toMatchObject([...TEN.slice(first - 1), { message: 'next' }]);
      })(),
    );
  },
);

it(
  'a unit that fills the body and has the most lines is imported as one, and so is the export of that',
  onCluster({ secondaries: [] }, async (from) => {
    const source = await from.start();
    const lines = Array.from({ length: 100_000 }, (_, at) => 'x'.repeat(at < 77_217 ? 165 : 164));
    expect((await postUnit(source, [`${lines[0]}x`, ...lines.slice(1)])).status).toBe(413);
    expect((await postUnit(source, lines)).status).toBe(201);
    await rlog(source, 'export', file);
    await onCluster({ secondaries: [] }, async (to) => {
      const target = await to.start();
      await rlog(target, 'import', file);
      expect(JSON.parse(await rlog(target, 'get', '100000', '--json'))).toMatchObject({ part: [100_000, 100_000] });
      await rlog(target, 'export', file, '--overwrite');
      expect(JSON.parse(await rlog(source, 'import', file, '--json'))).toMatchObject({ repeated: 100_000 });
    })();
  }),
);

coveredBy('scenario/trims')(
  'a retried unit with partly expired ids is in doubt, for HTTP and the client',
  onCluster({ secondaries: [], env: { ID_RETENTION: '5' } }, async (cluster) => {
    const master = await cluster.start();
    await postUnit(master, TEN);
    await rlog(master, 'trim', '11', '--yes');
    const problem = { status: 409, lines: [6, 7, 8, 9, 10], idsFrom: 6, stored: 'unknown' };
    expect((await postUnit(master, TEN)).json()).toMatchObject(problem);
    const retry = new RlogClient({ urls: [master.url] }).appendMany(TEN);
    await expect(retry).rejects.toMatchObject({ kind: 'ids-expired', stored: 'unknown' });
  }),
);
