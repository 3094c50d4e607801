/**
 * What a release writes, in the folder `recorded/<version>`: a disk store, and a line for each message
 * between nodes. Later versions have to read it (releases.test.ts). The contents are the same in every
 * release, so that a test knows them.
 */
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { HardState } from '#protocol/hard-state';
import { encodeWire } from '#protocol/wire/codec';
import type { EntriesMessage } from '#protocol/wire/messages';
import type { LogStore } from '#storage/log-store';
import { openLogStore } from '#storage/open';
import { PLAIN_MESSAGES, sender } from '#tests/support/wire-messages';
import { RecordSource } from '../log-records';

export const RECORDED = join(__dirname, 'recorded');
const MESSAGES = 'messages.ndjson';

/** A message as it was recorded; `body` is the text that went over the wire. */
export interface RecordedMessage {
  readonly type: string;
  readonly body: string;
}

/** The records of a recorded store. */
export function storedRecords() {
  const source = new RecordSource();
  const start = [source.epochRecord(), source.membersRecord(['secondary-1'])];
  const entries = ['hello', 'Привіт 👋', 'two\nlines', ''].map((message, at) =>
    source.entry({ message, id: `id-${at}` }),
  );
  return { records: [...start, ...entries], next: source.entry() };
}

/** The vote of a recorded store. */
export const VOTE: Pick<HardState, 'epoch' | 'reign' | 'votedFor'> = { epoch: 3, reign: 'r', votedFor: 'b/s' };

/** Versions that have a recording. */
export const RECORDED_VERSIONS = readdirSync(RECORDED);

/** Wire messages are kept only for the releases from which a rolling upgrade works. */
export const WITH_MESSAGES = RECORDED_VERSIONS.filter((version) => existsSync(join(RECORDED, version, MESSAGES)));

/** Opens a copy of a recorded store; `close` closes it and deletes the copy. */
export async function openRecorded(version: string) {
  const dataDir = mkdtempSync(join(tmpdir(), 'rlog-recorded-'));
  cpSync(join(RECORDED, version, 'store'), dataDir, { recursive: true });
  const { store, report } = await open(dataDir);
  const close = async () => {
    await store.close();
    rmSync(dataDir, { recursive: true });
  };
  return { store, report, close };
}

export function recordedMessages(version: string): readonly RecordedMessage[] {
  const lines = readFileSync(join(RECORDED, version, MESSAGES), 'utf8')
    .trimEnd()
    .split('\n');
  return lines.map((line) => JSON.parse(line) as RecordedMessage);
}

/** Writes the recording of the version that runs. */
export async function record(version: string): Promise<void> {
  const folder = join(RECORDED, version);
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const { store } = await open(join(folder, 'store'));
  await fill(store);
  await store.close();
  const { records } = storedRecords();
  const start = { prevIndex: 0, prevEpoch: 0, prevReign: '', commit: 0 };
  const batch: EntriesMessage = { type: 'entries', ...sender, ...start, records };
  const lines = [...PLAIN_MESSAGES, batch].map((message) =>
    JSON.stringify({ type: message.type, body: Buffer.from(encodeWire(message)).toString() }),
  );
  writeFileSync(join(folder, MESSAGES), `${lines.join('\n')}\n`);
}

async function fill(store: LogStore): Promise<void> {
  await store.append(storedRecords().records);
  await store.saveHardState({ ...store.hardState, ...VOTE });
}

function open(dataDir: string) {
  return openLogStore({ kind: 'disk', dataDir, logName: 'rlog', logId: null });
}
