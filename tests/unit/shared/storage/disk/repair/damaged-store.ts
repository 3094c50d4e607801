/** Writes, damages and repairs stores on a `CrashingFileSystem`. */
import { NO_HARD_STATE } from '#protocol/hard-state';
import { controlRecord, type LogRecord } from '#protocol/record';
import { type OpenOrSalvageOptions, openOrSalvage } from '#storage/disk/open-or-salvage';
import type { DiskLogStore } from '#storage/disk/store';
import { inspectStore } from '#storage/inspect';
import { RecordSource } from '#tests/contract/log-records';
import { Crashed, CrashingFileSystem, type CrashKind } from '../crashing-file-system';
import { DIRECTORY, openOrSalvageOptions, randomOf, storeOn } from '../disk-harness';

export const LOG = '0000000000000001';
export const ENTRIES = 40;
/** The epoch, the configuration and the format precede the entries. */
export const CONTROLS = 3;

interface Shape {
  readonly voters?: readonly string[];
  /** Seq up to which the log is trimmed. */
  readonly trimmed?: number;
  readonly segmentBytes?: number;
  readonly padding?: number;
  readonly checkpointBytes?: number;
}

export interface Written {
  readonly fileSystem: CrashingFileSystem;
  readonly storeId: string;
  readonly source: RecordSource;
  readonly records: readonly LogRecord[];
}

/** The text that only the entry with this seq has. */
export function textOf(seq: number): string {
  return `<text ${seq}>`;
}

/** A closed, committed store. Entries 1 to 5 are the stream `old`, and the others the stream `busy`. */
export async function written({
  voters = ['a'],
  trimmed = 0,
  segmentBytes = 1_500,
  padding = 0,
  checkpointBytes = Number.POSITIVE_INFINITY,
}: Shape = {}): Promise<Written> {
  const fileSystem = CrashingFileSystem.empty();
  const store = await storeOn(fileSystem, { segmentBytes, checkpointBytes, memtableSize: 1_000 });
  const source = new RecordSource();
  const records = [source.epochRecord()];
  const configuration = {
    control: 'members',
    voters: voters.map((node) => ({ node, store: 's1' })),
    members: [],
  } as const;
  records.push(controlRecord(source.membersRecord([]), configuration), source.formatRecord());
  await store.append([...records]);
  for (let seq = 1; seq <= ENTRIES; seq += 1) {
    const position = seq <= 5 ? { stream: 'old', version: seq } : { stream: 'busy', version: seq - 5 };
    const entry = source.entry({ id: `id-${seq}`, message: textOf(seq) + 'x'.repeat(padding), ...position });
    records.push(entry);
    await store.append([entry]);
  }
  await store.saveHardState({ ...NO_HARD_STATE, epoch: 1, log: LOG, identity: LOG, commit: records.length });
  if (trimmed > 0) await store.dropUpTo(CONTROLS + trimmed, true);
  await store.close();
  return { fileSystem: fileSystem.copy(), storeId: store.storeId, source, records };
}

/** Flips a bit of an entry's frame: in its message, or at this byte of its header. */
export function flipEntry(fileSystem: CrashingFileSystem, seq: number, headerByte?: number): void {
  const path = fileSystem
    .paths()
    .find((each) => /^\/log\/[0-9]+\.log$/.test(each) && fileSystem.contentOf(each).includes(textOf(seq)));
  if (path === undefined) throw new Error(`entry ${seq} is in no segment`);
  const content = fileSystem.contentOf(path);
  const at = content.indexOf(textOf(seq));
  const frameAt = content.lastIndexOf(Buffer.from([0xff, 0x52, 0x4c, 0xfe]), at);
  fileSystem.flipBit(path, headerByte === undefined ? at + textOf(seq).length : frameAt + headerByte, 1);
}

/** Damages an entry, and makes the next open set aside the log from there, as a force does. */
export async function abandonEntry(fileSystem: CrashingFileSystem, seq: number, headerByte?: number): Promise<void> {
  const store = await repaired(fileSystem);
  await store.renew({ keptIndex: CONTROLS + seq - 1, damage: `record ${CONTROLS + seq} is damaged` });
  await store.close();
  flipEntry(fileSystem, seq, headerByte);
}

export async function repaired(
  fileSystem: CrashingFileSystem,
  more: Partial<OpenOrSalvageOptions> = {},
): Promise<DiskLogStore> {
  return (await openOrSalvage({ ...openOrSalvageOptions(fileSystem), memtableSize: 1_000, ...more })).opened.store;
}

/** The seqs that `rlog inspect --entries` prints. */
export async function readableSeqs(fileSystem: CrashingFileSystem, directory = DIRECTORY): Promise<number[]> {
  const seqs: number[] = [];
  await inspectStore(fileSystem, directory, async (lines) => {
    seqs.push(...lines.map((line) => (JSON.parse(line.toString()) as { seq: number }).seq));
  });
  return seqs;
}

export function seqsFrom(first: number, ...missing: number[]): number[] {
  return Array.from({ length: ENTRIES - first + 1 }, (_, at) => first + at).filter((seq) => !missing.includes(seq));
}

/** What is left of a copy of `before` when `work` crashes at each of its operations, and when it ends. */
export async function* crashesOf(
  before: CrashingFileSystem,
  kind: CrashKind,
  work: (fileSystem: CrashingFileSystem) => Promise<unknown>,
): AsyncGenerator<{ readonly left: CrashingFileSystem; readonly isDone: boolean }> {
  for (let [crashAt, isDone] = [1, false]; !isDone; crashAt += 1) {
    const fileSystem = before.copy();
    fileSystem.space = before.space;
    fileSystem.crashAt = crashAt;
    isDone = await work(fileSystem).then(
      () => true,
      (error: unknown) => {
        if (isCrash(error)) return false;
        throw error;
      },
    );
    yield { left: fileSystem.afterCrash(kind, randomOf(crashAt)), isDone };
  }
}

function isCrash(error: unknown): boolean {
  return error instanceof Crashed || (error instanceof Error && isCrash(error.cause));
}
