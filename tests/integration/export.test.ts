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

const run = (node, command, input = []) => rlog(node, command.split(' '), input);
const refusal = (cause) => ({ code: 1, complaints: expect.stringMatching(cause) });

async function linesOf(node, command, input = []) {
  const ran = await run(node, command, input);
  expect(ran).toEqual({ ...ran, code: 0 });
  return ran.out.split('\n').slice(0, -1);
}

/** Entries 1501 to 1508. */
async function writeStreams(node) {
  await linesOf(node, 'append --bulk', ['debit', 'credit']);
  const first = 'append a1 --stream a --type opened --header k=1,b=2 --header empty= --expect-version 0';
  expect(await linesOf(node, first)).toEqual(['1503\tmaster\t1']);
  for (const command of [first, `${first} --id mine`, 'append --stream a --expect-version 0'])
    expect(await run(node, command, ['x', 'y'])).toMatchObject(refusal(/version 1.*\(409\)/));
  await linesOf(node, 'append --stream a --expect-version 1', ['a2', 'a3']);
  await linesOf(node, 'append --stream a --expect-version 3 --bulk', ['a4', 'a5']);
  await node.post({ stream: 'billing', expectedVersion: 0, position: 1503, message: '{}' });
}

async function readStreams(node) {
  const messages = async (command) => (await linesOf(node, command)).map((line) => line.split('\t')[1]);
  expect(await linesOf(node, 'list --stream a --limit 1')).toEqual(['1503\ta1\ta\t1\topened']);
  const shown = await runRlog(['list', '--from', '1502', '--limit', '2', '--url', node.url], { isTerminal: true });
  expect(shown.out).toBe('  1502  credit\n  1503  [a#1 opened]  a1\n');
  expect(JSON.parse((await run(node, 'get 1503 --json')).out).headers).toEqual({ k: '1,b=2', empty: '' });
  expect(await messages('list --reverse --limit 2')).toEqual(['{}', 'a5']);
  expect(await messages('tail --stream a -n 2')).toEqual(['a4', 'a5']);
  expect(await messages('tail --stream unknown')).toEqual([]);
  expect(await linesOf(node, 'stream billing')).toEqual(['billing\t1\t1508\t1\t1503']);
}

async function copyStreams(source, target) {
  const lines = await linesOf(source, 'export --from 1501');
  expect(await run(target, 'import', lines.slice(0, 6))).toMatchObject(refusal(/line 6 .*input ends.*; 5 entries/));
  expect(await run(target, 'import', lines)).toMatchObject(refusal(/line 8 .*--drop-positions.*; 7 entries/));
  const [result] = await linesOf(target, 'import --drop-positions --json', lines);
  expect(JSON.parse(result)).toEqual({ entries: 8, repeated: 7, last: 1508 });
  const copied = (await linesOf(target, 'export --from 1501')).map((line) => JSON.parse(line));
  const changed = { ts: expect.any(String), epoch: expect.any(Number) };
  const originals = lines.map((line) => JSON.parse(line.replace(':1503,"message', ':0,"message')));
  expect(copied).toEqual(
    originals.map((entry) => ({ ...entry, ...changed, headers: { ...entry.headers, 'rlog-first-ts': entry.ts } })),
  );
}

async function copyTrimmedStream(source, target) {
  await linesOf(source, 'append --stream b --bulk', ['b1', 'b2', 'b3']);
  await linesOf(source, 'trim 1510 --yes');
  for (const command of ['list', 'export'])
    expect(await run(source, `${command} --stream b`)).toMatchObject(refusal(/\(410\).*--from-version oldest/));
  expect(await linesOf(source, 'tail --stream b')).toHaveLength(2);
  expect(await linesOf(source, 'tail --stream a')).toEqual([]);
  const lines = await linesOf(source, 'export --stream b --from 1510');
  expect(await run(target, 'import', lines)).toMatchObject(refusal(/begins inside an atomic.*0 entries.*--renumber/s));
  await linesOf(target, 'import --renumber', lines);
  expect((await target.entries()).slice(1508)).toMatchObject([
    { message: 'b2', version: 1, part: [1, 2] },
    { message: 'b3', version: 2, part: [2, 2] },
  ]);
}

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
        complaints: expect.stringMatching(/line 1201 is not JSON.*; 1200 entries were stored/),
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
      await writeStreams(source);
      await readStreams(source);
      await copyStreams(source, target);
      await copyTrimmedStream(source, target);
    })();
  }),
);
