/** `rlog export` and `import` between two logs, also after an import that was interrupted. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onCluster, type RealNode } from '#tests/support/real/cluster';
import { runRlog } from '#tests/support/run-rlog';

const COUNT = 1_500;

let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'rlog-export-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

const rlog = (node: RealNode, args: readonly string[], input?: readonly string[]) =>
  runRlog(args, { environment: { RLOG_URL: node.url }, ...(input !== undefined && { input }) });

it(
  'the entries of one log are appended to another in their order, once, however often that is done',
  onCluster({ secondaries: [] }, async (from) => {
    const source = await from.start();
    const texts = Array.from({ length: COUNT }, (_, at) => `message ${at + 1} €`);
    expect((await rlog(source, ['append'], texts)).code).toBe(0);
    const file = join(folder, 'log.ndjson');
    expect(await rlog(source, ['export', file])).toMatchObject({ code: 0, complaints: '' });
    expect(await rlog(source, ['export', file])).toMatchObject({ code: 1 });
    const lines = readFileSync(file, 'utf8').trimEnd().split('\n');
    expect(lines.map((line) => JSON.parse(line))).toEqual(await source.entries());
    expect((await rlog(source, ['export', '--from', String(COUNT)])).out).toBe(`${lines.at(-1)}\n`);
    // Into the log that has them: nothing is new.
    expect(await rlog(source, ['import', file])).toMatchObject({ code: 0, out: `${COUNT} entries\tup to ${COUNT}\n` });

    await onCluster({ secondaries: [] }, async (to) => {
      const target = await to.start();
      const stopped = await rlog(target, ['import'], [...lines.slice(0, 1_200), 'not json']);
      expect(stopped).toMatchObject({
        code: 1,
        complaints: expect.stringMatching(/line 1201 is not valid JSON.*\n1200 entries were stored/),
      });
      // An import of other pieces: some lines of a request are there, and others are not.
      expect((await rlog(target, ['import'], lines.slice(0, 700))).code).toBe(0);
      expect(await rlog(target, ['import', file])).toMatchObject({ code: 0 });
      const plain = async (node: RealNode) => (await node.entries()).map(({ id, message }) => [id, message]);
      expect(await plain(target)).toEqual(await plain(source));
      const other = JSON.stringify({ ...JSON.parse(lines[0] ?? ''), message: 'another' });
      expect(await rlog(target, ['import'], [other])).toMatchObject({
        code: 1,
        complaints: expect.stringContaining('0 entries were stored, and the input stopped there.'),
      });
    })();
  }),
  60_000,
);
