/** The actors that run `rlog append`, `import`, `export` and `backup`, each as a process. */
import { existsSync } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import type { Receipt } from '#client/answers';
import type { Entry } from '#protocol/entry';
import { readBackup, scanBackup } from '#storage/backup/file';
import { FrameKind } from '#storage/disk/format/frame';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import { type Call, hasSucceeded, type Told } from '../answers/call';
import type { Actor, ActorParts } from './actor';

/** A process costs as much CPU as hundreds of calls. */
const REST_MS_MAX = 8_000;
/** The line in which a failed append or import says how far it got. */
const STOP_REPORT = /^\{.*"acknowledged":.*$/m;
const STDERR_LENGTH_MAX = 1_000;

export const APPENDER: Actor = {
  operations: ['rlog append'],
  restMsMax: REST_MS_MAX,
  async round(parts) {
    const { actor, journal } = parts;
    const messages = drawLines(parts);
    await journal.record({ actor, operation: 'rlog append', messages }, async (told) => {
      const receipts = await rlog<Receipt>(parts, told, ['append', '--w', 'majority'], messages);
      told.count = receipts.length;
      told.placements = receipts.map(({ seq, id, epoch }, at) => {
        return { message: messages[at] ?? '', seq, id, epoch, isCommitted: true };
      });
    });
  },
};

/** At times imports the start of the file first, as if interrupted. A failed import is repeated once. */
export const IMPORTER: Actor = {
  operations: ['rlog import'],
  restMsMax: REST_MS_MAX,
  async round(parts) {
    const { random } = parts;
    const messages = drawLines(parts);
    if (random.chance(0.3)) await importLines(parts, messages.slice(0, random.between(1, messages.length)));
    if (!hasSucceeded(await importLines(parts, messages))) await importLines(parts, messages);
  },
};

export const EXPORTER = copier('export', async (file) => parseLines<Entry>(await readFile(file, 'utf8')));

export const ARCHIVER = copier('backup', async (file) => {
  const entries: Entry[] = [];
  await scanBackup(nodeFileSystem, await readBackup(nodeFileSystem, file), (frame) => {
    if (frame.kind !== FrameKind.control) entries.push(JSON.parse(Buffer.from(frame.bytes).toString()) as Entry);
  });
  return entries;
});

function copier(command: 'export' | 'backup', entriesIn: (file: string) => Promise<Entry[]>): Actor {
  const operation = `rlog ${command}` as const;
  const round = async (parts: ActorParts): Promise<void> => {
    const { actor, journal, cluster, trimmer } = parts;
    const file = cluster.dataDirOf(actor);
    const last = { min: journal.committed };
    await journal.record({ actor, operation }, async (told) => {
      const [report] = await rlog<{ first: number; seq: number }>(parts, told, [command, file]);
      told.hasFile = existsSync(file);
      if (!told.hasFile) return;
      told.copy = { entries: await entriesIn(file), isCommitted: true, first: { min: 1, max: trimmer.firstMax }, last };
      if (command === 'backup') told.count = report === undefined ? Number.NaN : report.seq - report.first + 1;
    });
    await rm(file, { force: true });
  };
  return { operations: [operation], restMsMax: REST_MS_MAX, round };
}

function importLines(parts: ActorParts, messages: readonly string[]): Promise<Call> {
  const { actor, journal } = parts;
  const lines = messages.map((message) => JSON.stringify({ id: message, message }));
  const message = messages.at(-1) ?? '';
  return journal.record({ actor, operation: 'rlog import', messages }, async (told) => {
    const [report] = await rlog<{ entries: number; last: number }>(parts, told, ['import', '--w', 'majority'], lines);
    told.count = report?.entries ?? 0;
    if (report !== undefined) told.placements = [{ message, id: message, seq: report.last, isCommitted: true }];
  });
}

/** A request holds 1,000 lines, so the longer inputs need two. */
function drawLines({ actor, journal, random }: ActorParts): string[] {
  return journal.newMessages(actor, random.between(1, 50) + (random.chance(0.3) ? 1_000 : 0));
}

/** Records how the command exited, and returns the rows that it printed. */
async function rlog<Row>(
  { cluster, urls }: ActorParts,
  told: Told,
  args: readonly string[],
  lines: readonly string[] = [],
): Promise<Row[]> {
  const input = lines.map((line) => `${line}\n`).join('');
  const { code, stdout, stderr } = await cluster.product.rlog([...args, '--json', '--url', urls().join(',')], input);
  told.exit = { code, stderr: stderr.slice(-STDERR_LENGTH_MAX) };
  const [stop] = parseLines<{ acknowledged: number; unknownUntilLine?: number }>(STOP_REPORT.exec(stderr)?.[0] ?? '');
  if (stop !== undefined)
    told.storedLines = { min: stop.acknowledged, max: stop.unknownUntilLine ?? stop.acknowledged };
  return parseLines(stdout);
}

function parseLines<Row>(text: string): Row[] {
  return text.split('\n').flatMap((line) => (line === '' ? [] : [JSON.parse(line) as Row]));
}
