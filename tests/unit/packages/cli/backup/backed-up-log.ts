/**
 * A log behind the real HTTP adapter of a master, with a backup set, and a clock that only the test moves.
 */
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { controlRecord, entryOf, entryRecord } from '#protocol/record';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import { inspectStore } from '#storage/inspect';
import { openLogStore } from '#storage/open';
import { FakeBackups } from '#tests/support/fakes/backups';
import { FakeMaster } from '#tests/support/fakes/master';
import { serveMaster } from '#tests/support/http/master-service';
import { runRlog } from '#tests/support/run-rlog';
import { CrashingFileSystem } from '#tests/unit/shared/storage/disk/crashing-file-system';
import { storeOn } from '#tests/unit/shared/storage/disk/disk-harness';

export const MINUTE = 60_000;
export const DAY = 24 * 60 * MINUTE;
const LIMITS = { defaultWriteConcern: 'all', messageBytesMax: 64, bodyBytesMax: 1024 } as const;
const REAL = ['hrtime', 'nextTick', 'performance', 'queueMicrotask', 'setImmediate', 'clearImmediate'] as const;
const REAL_TIMERS = ['setInterval', 'clearInterval', 'setTimeout', 'clearTimeout'] as const;

/** Gives each test of the file a new log with 50 entries, and returns a function that gives it. */
export function useBackedUpLog(): () => BackedUpLog {
  let log: BackedUpLog;
  beforeEach(async () => {
    jest.useFakeTimers({ now: new Date('2027-01-01T00:00:00Z'), doNotFake: [...REAL, ...REAL_TIMERS] });
    log = await BackedUpLog.start();
  });
  afterEach(async () => {
    await log.stop();
    jest.useRealTimers();
    jest.restoreAllMocks();
  });
  return () => log;
}

/** Moves the clock, and returns the new time. */
export function pass(ms = MINUTE): string {
  jest.setSystemTime(Date.now() + ms);
  return new Date().toISOString();
}

export class BackedUpLog {
  readonly master = new FakeMaster();
  readonly set: string;
  node: FakeBackups;
  /** The node's clock minus that of the command. */
  skewMs = 0;
  private service;
  private readonly stores = [];
  private restores = 0;
  private reigns = 0;

  private constructor(readonly folder: string) {
    this.set = join(folder, 'set/');
  }

  static async start(): Promise<BackedUpLog> {
    const log = new BackedUpLog(await mkdtemp(join(tmpdir(), 'rlog-set-')));
    log.master.backups.begin = (since, now) => log.node.begin(since, new Date(now.getTime() + log.skewMs));
    log.service = await serveMaster(log.master, LIMITS);
    await log.replaceWithOther();
    return log;
  }

  get url(): string {
    return this.service.url;
  }

  get lastSeq(): number {
    return this.node.store.opened.lastSeq;
  }

  async stop(): Promise<void> {
    await this.service.stop();
    for (const store of this.stores) await store.close();
    await rm(this.folder, { recursive: true });
  }

  /** Serves a new log with 50 entries, which has nothing to do with the former one. */
  async replaceWithOther(): Promise<void> {
    this.serve(await storeOn(CrashingFileSystem.empty(), { segmentBytes: 8_000 }));
    await this.beginEpoch();
    await this.control({ control: 'members', voters: [{ node: 'master', store: 's1' }], members: [] });
    await this.control({ control: 'format', format: 3 });
    await this.append(50);
  }

  /** Restores with these arguments, and serves the result. With `--same-log`, it forces the log. */
  async replaceWithRestored(...args: string[]): Promise<void> {
    const { directory, logName } = (await this.restore(...args)).result;
    this.serve((await openLogStore({ kind: 'disk', dataDir: directory, logName, logId: null })).store, logName);
    await this.beginEpoch(args.includes('--same-log') && { forced: true, restoredAt: pass() });
    pass();
  }

  private serve(store, logName = 'rlog'): void {
    this.stores.push(store);
    this.node = new FakeBackups(store, 'master', 1, logName);
  }

  async beginEpoch(more = {}): Promise<void> {
    this.reigns += 1;
    const reign = this.reigns.toString(16).padStart(16, '0');
    await this.control({ control: 'epoch', reign, node: 'master', store: 's1', ...more }, 1);
  }

  private async control(control, epochRise = 0): Promise<void> {
    const { store } = this.node;
    const { lastIndex, lastEpoch, lastSeq: seq } = store.opened;
    await this.node.append(controlRecord({ index: lastIndex + 1, epoch: lastEpoch + epochRise, seq }, control));
    await store.saveHardState({ ...store.hardState, identity: store.opened.identity, commit: store.durableIndex });
  }

  /** Appends entries, a second apart. `fields` gives the further fields of the entry at each place. */
  async append(count: number, fields = (_at: number) => ({})): Promise<void> {
    const { lastIndex, lastEpoch: epoch, lastSeq } = this.node.store.opened;
    const entryAt = (at: number, seq = lastSeq + 1 + at) => {
      return { seq, epoch, id: `id-${seq}`, ts: pass(1_000), message: `text ${seq}`, ...fields(at) };
    };
    await this.node.append(...Array.from({ length: count }, (_, at) => entryRecord(lastIndex + 1 + at, entryAt(at))));
    pass(1_000);
  }

  async trim(first: number, more = {}): Promise<void> {
    const { store } = this.node;
    await this.control({ control: 'trim', first, ...more });
    await store.dropUpTo(store.opened.indexOf(first - 1), true);
  }

  /** Lets the entries before `first` expire, as retention does without a record. */
  expire(first: number): void {
    this.node = new FakeBackups(this.node.store, 'master', first);
  }

  async erase(seq: number): Promise<void> {
    await this.control({ control: 'erase', upTo: this.lastSeq, seqs: [[seq, seq]] });
    await this.node.store.erase();
  }

  run(...args: string[]) {
    return runRlog(args, { environment: { RLOG_URL: this.url } });
  }

  /** Runs `rlog backup` on the set, which must succeed, and resolves with its JSON. */
  async backUp(...args: string[]) {
    const { code, out, complaints } = await this.run('backup', this.set, '--json', ...args);
    expect([code, complaints]).toEqual([0, '']);
    pass();
    return JSON.parse(out);
  }

  /** Appends entries and backs them up. */
  async grow(count: number) {
    await this.append(count);
    return this.backUp();
  }

  /** Runs `rlog restore --json` into a new folder. After a success, it reads the restored entries. */
  async restore(...args: string[]) {
    this.restores += 1;
    const directory = join(this.folder, `restored-${this.restores}`);
    const { code, out, complaints } = await this.run('restore', ...args, '--data', directory, '--json');
    if (code !== 0) return { code, error: JSON.parse(complaints.trimEnd().split('\n').at(-1)).error };
    const messages = [];
    await inspectStore(nodeFileSystem, directory, async (lines) => {
      for (const line of lines) messages.push(entryOf(line).message);
    });
    return { code, result: JSON.parse(out), messages };
  }

  /** Returns the names in the set's folder, in order. */
  async names(): Promise<string[]> {
    return (await readdir(this.set)).sort();
  }
}

/** Returns the messages of the entries from `first` to `last`. */
export function texts(first: number, last: number): string[] {
  return Array.from({ length: last - first + 1 }, (_, at) => `text ${first + at}`);
}

/** Changes one bit of the file, at this part of its length. */
export async function damage(path: string, place = 0.7): Promise<void> {
  const bytes = await readFile(path);
  bytes[Math.floor(bytes.length * place)] ^= 1;
  await writeFile(path, bytes);
}
