/** The search of docs/operations/erasure.md, run as the page prints it, while the log has no quorum. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { RlogClient } from '#client/client';
import { filesWith } from '#tests/support/files-with';
import { onCluster } from '#tests/support/real/cluster';
import { restoreLog, rlog } from '#tests/support/real/erasure';
import { needing } from '#tests/support/requirements';

const ROOT = join(__dirname, '../../..');
const PAGE = readFileSync(join(ROOT, 'docs/operations/erasure.md'), 'utf8');
const [, SEARCH = ''] = /```bash\n(.*?)```/s.exec(PAGE) ?? [];
const RLOG = `"${process.execPath}" "${join(ROOT, 'dist/packages/cli/main.js')}" "$@"`;
const SECRET = 'hunter2';
const OF_CUSTOMER = { headers: { customer: '7' } };

needing('bash and jq')(
  'the search finds every entry of the backup, and a failure is loud and leaves the list alone',
  onCluster({}, async (cluster) => {
    const master = await cluster.start();
    const [cwd, backup] = ['work', 'backup'].map((name) => cluster.dataDirOf(name));
    const list = join(cwd, 'erased.ndjson');
    mkdirSync(cwd);
    const env = { ...process.env, RLOG_URL: cluster.nodes.map(({ url }) => url).join() };
    const search = (program: string) =>
      spawnSync('bash', ['-c', `rlog() { ${program}; }\n${SEARCH}`], { cwd, env, encoding: 'utf8' });
    const failed = { status: 1, stderr: expect.stringContaining('FAILED') };
    expect(search(RLOG)).toMatchObject(failed);

    const log = new RlogClient({ urls: [master.url] });
    await log.append(SECRET, { id: 'a\\n', ...OF_CUSTOMER });
    await log.append('kept');
    await log.append(SECRET, { id: 'b', ...OF_CUSTOMER });
    await Promise.all(cluster.secondaryIds.map((id) => cluster.node(id).stop()));
    await rlog(master, 'backup', backup, '--allow-stale');
    expect(search(RLOG)).toMatchObject({ status: 0, stderr: '' });
    const listed = '{"seq":1,"id":"a\\\\n"}\n{"seq":3,"id":"b"}\n';
    expect(readFileSync(list, 'utf8')).toBe(listed);

    expect(search(`${RLOG} --limit 1; return 4`)).toMatchObject(failed);
    await master.stop();
    expect(search(RLOG)).toMatchObject(failed);
    expect(readFileSync(list, 'utf8')).toBe(listed);

    await restoreLog(cluster, backup, '--erase', list);
    expect(filesWith(cluster.dataDirOf('old'), SECRET)).not.toEqual([]);
    expect(filesWith(cluster.dataDirOf('master'), SECRET)).toEqual([]);
    expect(filesWith(cluster.dataDirOf('master'), 'kept')).not.toEqual([]);
  }),
);
