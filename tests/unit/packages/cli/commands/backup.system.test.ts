/**
 * `rlog backup`, `restore` and `verify FILE`, in this process, against the real HTTP adapters of two nodes.
 */
import { execFileSync } from 'node:child_process';
import { mkdir, mkdtemp, open, readdir, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { refused } from '#master/core/refusals';
import { createSecondaryApp } from '#secondary/http/app';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import { inspectStore } from '#storage/inspect';
import { StorageError } from '#storage/log-store';
import { RecordSource } from '#tests/contract/log-records';
import { backupBytes } from '#tests/support/fakes/backups';
import { FakeMaster } from '#tests/support/fakes/master';
import { FakeSecondary } from '#tests/support/fakes/secondary';
import { HttpService, LogLines } from '#tests/support/http/http-service';
import { serveMaster } from '#tests/support/http/master-service';
import { runRlog } from '#tests/support/run-rlog';
import { TrimmedLog } from '#tests/unit/shared/storage/backup/trimmed-log';

const LIMITS = { defaultWriteConcern: 'all', messageBytesMax: 64, bodyBytesMax: 1024 } as const;
const ENTRIES = 600;

let folder: string;
let file: string;
let master: FakeMaster;
let secondary: FakeSecondary;
let services: [HttpService, HttpService];

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'rlog-backup-'));
  file = join(folder, 'log.backup');
  master = new FakeMaster();
  secondary = new FakeSecondary();
  for (const { backups } of [master, secondary]) {
    const source = new RecordSource();
    await backups.append(source.epochRecord(), ...source.entries(ENTRIES, () => ({ message: 'x'.repeat(2_000) })));
  }
  const settings = { faultInjection: false, http: { bodyBytesMax: 1024 } };
  const { logger } = new LogLines();
  services = [
    await serveMaster(master, LIMITS),
    await HttpService.start(({ stopping }) => createSecondaryApp({ secondary, logger, stopping, settings })),
  ];
});
afterEach(async () => {
  for (const service of services) await service.stop();
  await rm(folder, { recursive: true });
});

const run = (...args: readonly string[]) =>
  runRlog(args, { environment: { RLOG_URL: services.map(({ url }) => url).join() } });
const madeBy = async () => /"node":"([^"]+)"/.exec((await readFile(file)).subarray(0, 500).toString())?.[1];

describe('rlog backup', () => {
  it('takes a whole backup from a secondary, which only its user can read', async () => {
    const { code, out, complaints } = await run('backup', file);
    expect([code, complaints]).toEqual([0, '']);
    expect(out).toMatch(/log\.backup\t600\t0{15}1\tsecondary-1\t\d+\n$/);
    expect(await run('verify', file)).toMatchObject({ code: 0, out: `${file}\t600\t0000000000000001\tcomplete\n` });
    expect(await readdir(folder)).toEqual(['log.backup']);
    expect(((await stat(file)).mode & 0o777).toString(8)).toBe('600');
  });

  it('keeps a file that is there, unless it is told to replace it', async () => {
    await writeFile(file, 'mine');
    expect(await run('backup', file)).toMatchObject({ code: 1, complaints: expect.stringContaining('--overwrite') });
    expect(await readFile(file, 'utf8')).toBe('mine');
    expect(await run('backup', file, '--overwrite')).toMatchObject({ code: 0 });
    expect(await madeBy()).toBe('secondary-1');
  });

  it('asks the next node when an answer is cut off, and leaves nothing when all are', async () => {
    for (const [node, rest] of [
      [secondary, '\tmaster\t'],
      [master, null],
    ] as const) {
      const read = node.backups.store.read.bind(node.backups.store);
      node.backups.store.read = async (from, limits) => {
        if (from > 300) throw new StorageError('a sector cannot be read', { code: 'failed', fatal: false });
        return read(from, limits);
      };
      const { code, out, complaints } = await run('backup', file, '--overwrite');
      expect([code, out.includes(rest ?? '')]).toEqual([rest === null ? 4 : 0, true]);
      expect(complaints).toContain('no backup from secondary-1: the connection to');
      await rm(file, { force: true });
      expect(await readdir(folder)).toEqual([]);
    }
  });

  it('asks the next node when the log is trimmed while it is copied', async () => {
    const { store } = secondary.backups;
    const read = store.read.bind(store);
    store.read = async (from, limits) => {
      if (from > 300) {
        await store.saveHardState({ ...store.hardState, commit: ENTRIES });
        await store.dropUpTo(ENTRIES);
      }
      return read(from, limits);
    };
    const { code, out, complaints } = await run('backup', file);
    expect([code, out.includes('\tmaster\t')]).toEqual([0, true]);
    expect(complaints).toContain('the log was trimmed while it was copied. Take a new backup');
    expect(await readdir(folder)).toEqual(['log.backup']);
  });

  describe('after an erase record', () => {
    beforeEach(async () => {
      await run('backup', join(folder, 'earlier'));
      for (const { backups } of [master, secondary]) {
        const { store } = backups;
        const source = Object.assign(new RecordSource(), { index: ENTRIES + 1, seq: ENTRIES, epoch: 1 });
        await backups.append(source.eraseRecord({ seqs: [[1, 1]] }));
        await store.saveHardState({ ...store.hardState, commit: store.durableIndex });
      }
    });

    it('refuses an increment, and advises a full backup', async () => {
      const { code, complaints } = await run('backup', file, '--since', join(folder, 'earlier'));
      expect([code, await readdir(folder)]).toEqual([1, ['earlier']]);
      expect(complaints).toMatch(/^rlog: entries were erased after .* take a full backup, without --since\n$/);
    });

    it('takes the backup from a node that has applied it', async () => {
      await master.backups.store.erase();
      expect(await run('backup', file)).toMatchObject({ code: 0, complaints: '' });
      expect(await madeBy()).toBe('master');
    });

    it('waits until a node has applied it', async () => {
      const begin = secondary.backups.begin.bind(secondary.backups);
      jest.spyOn(secondary.backups, 'begin').mockImplementationOnce(async (...args) => {
        const refusal = await begin(...args);
        await secondary.backups.store.erase();
        return refusal;
      });
      const { code, complaints } = await run('backup', file);
      expect([code, await madeBy()]).toEqual([0, 'secondary-1']);
      expect(complaints).toMatch(/^rlog: still waiting: the nodes are erasing entries.*\n$/);
    });

    it('says why it has no backup when its time is up', async () => {
      const { code, complaints } = await run('backup', file, '--retry', '0');
      expect([code, await readdir(folder)]).toEqual([1, ['earlier']]);
      expect(complaints).toMatch(/^rlog: the nodes are erasing entries.*Nothing was written; rlog doctor/);
    });
  });

  it('ends with 4 when no node answers', async () => {
    for (const service of services) await service.stop();
    expect(await run('backup', file)).toMatchObject({
      code: 4,
      complaints: expect.stringMatching(/^rlog: still waiting: .*\nrlog: .*ECONNREFUSED.*\n$/),
    });
  });

  it('starts again when a failover has cut the download', async () => {
    const source = new RecordSource();
    source.epochRecord();
    source.entries(ENTRIES);
    const begin = master.backups.begin.bind(master.backups);
    jest
      .spyOn(master.backups, 'begin')
      .mockImplementationOnce(begin)
      .mockImplementationOnce(async (...args) => {
        await master.backups.append(source.epochRecord());
        const { chunks, bytes } = await begin(...args);
        return { chunks: Readable.from(chunks).take(1), bytes };
      });
    expect(await run('backup', file, '--url', services[0].url)).toMatchObject({
      code: 0,
      complaints: expect.stringContaining('no backup from master'),
    });
    expect((await run('verify', file)).out).toContain('\t600\t');
  });

  it('saves only what is new with --since, and a restore takes both', async () => {
    const later = join(folder, 'later.backup');
    await run('backup', file);
    // Goes on behind what the log has.
    const source = new RecordSource();
    source.epochRecord();
    source.entries(ENTRIES);
    await secondary.backups.append(...source.entries(2));
    expect(await run('backup', later, '--since', file)).toMatchObject({ code: 0, complaints: '' });
    expect((await stat(later)).size).toBeLessThan(2_000);
    expect(await run('verify', file, later)).toMatchObject({ code: 0, out: expect.stringContaining('\t2\t') });
    const data = join(folder, 'master');
    expect(await run('restore', later, '--data', data)).toMatchObject({ code: 1 });
    expect((await run('restore', file, later, '--data', data)).out).toContain('\t602\t');
    // The master has no such records.
    const missing = await run('backup', join(folder, 'none'), '--since', later, '--url', services[0].url);
    expect(missing).toMatchObject({ code: 1, complaints: expect.stringContaining('does not hold the log') });
  });

  it('does not replace the base of an incremental backup, nor a link', async () => {
    const link = join(folder, 'latest');
    await writeFile(file, 'old');
    await symlink(file, link);
    expect(await run('backup', link, '--overwrite')).toMatchObject({ code: 0 });
    expect(await run('backup', link, '--since', file, '--overwrite')).toMatchObject({ code: 2 });
    expect((await run('verify', file)).out).toContain('\t600\t');
  });

  it('skips a secondary that has all entries but lacks a committed trim', async () => {
    const source = new RecordSource();
    source.epochRecord();
    source.entries(ENTRIES);
    await master.backups.append(source.trimRecord(ENTRIES + 1));
    master.reader.moveHead(ENTRIES);
    master.reader.first = ENTRIES + 1;
    const { code, complaints } = await run('backup', file);
    expect(complaints).toBe("rlog: no backup from secondary-1: its commit index is 601, and the master's is 602\n");
    expect([code, await madeBy()]).toEqual([0, 'master']);
  });

  it('takes its time with --rate', async () => {
    const startedAt = performance.now();
    expect(await run('backup', file, '--rate', '1')).toMatchObject({ code: 0 });
    // 1.2 MB at 1 MiB a second.
    expect(performance.now() - startedAt).toBeGreaterThan(1_000);
  });
});

describe.each(['backup', 'export'])('rlog %s without a quorum', (command) => {
  const loseQuorum = async () => {
    master.onRead = () =>
      refused('no-quorum', 'Too few nodes.', { quorum: { required: 2, alive: 1, ok: false }, missing: [] });
  };
  it.each([
    ['is down', () => services[0].stop()],
    ['is cut off', loseQuorum],
  ])('writes nothing when the master %s, unless a stale copy is allowed', async (_, fail) => {
    secondary.reader.moveHead(ENTRIES + 5, ENTRIES);
    await fail();
    const { code, complaints } = await run(command, file, '--retry', '0');
    expect([code, complaints, await readdir(folder)]).toEqual([1, expect.stringContaining('--allow-stale'), []]);
    expect(await run(command, file, '--retry', '0', '--allow-stale')).toMatchObject({
      code: 0,
      complaints: expect.stringMatching(/may lack committed entries.*leaves out entries 601 to 605/s),
    });
    expect(await readFile(file, 'utf8')).toContain('"seq":600');
  });

  it('waits for a failover that outlasts the short retry budget', async () => {
    const { onRead } = master;
    master.reader.moveHead(ENTRIES);
    await loseQuorum();
    const complaints = [];
    const printToStderr = (line) => complaints.push(line);
    // The command looks for the nodes once its short budget is spent.
    const health = master.health.bind(master);
    master.health = () => {
      master.onRead = onRead;
      return health();
    };
    const { code } = await runRlog([command, file, '--url', services[0].url], { printToStderr });
    expect([code, complaints]).toEqual([0, [expect.stringMatching(/still waiting: no master.*--allow-stale/)]]);
    expect(await readFile(file, 'utf8')).toContain('"seq":600');
  });
});

describe.each(['backup', 'export'])('rlog %s writes through', (command) => {
  beforeEach(() => master.reader.moveHead(command === 'export' ? 5_000 : ENTRIES));

  it('a named pipe, and fails if its reader leaves', async () => {
    execFileSync('mkfifo', [file]);
    const [{ code }, read] = await Promise.all([run(command, file), readFile(file, 'utf8')]);
    expect([code, read.includes('"seq":600'), (await stat(file)).isFIFO()]).toEqual([0, true, true]);
    const [cut] = await Promise.all([run(command, file), open(file).then((reader) => reader.close())]);
    expect(cut).toMatchObject({ code: 1, complaints: expect.stringMatching(/^rlog: .*closed the pipe.*\n$/) });
  });

  it('a link to a new file', async () => {
    await symlink('log.backup', join(folder, 'link'));
    expect(await run(command, join(folder, 'link'))).toMatchObject({ code: 0 });
    expect(await readFile(file, 'utf8')).toContain('"seq":600');
  });
});

it('a backup passes through the standard streams, and a short or endless one fails', async () => {
  const chunks = [];
  const backup = ['backup', '-', '--url', services[0].url];
  expect(await runRlog(backup, { write: async (chunk) => chunks.push(chunk) })).toMatchObject({ code: 0 });
  expect(await runRlog(backup, { signal: AbortSignal.abort() })).toMatchObject({ code: 1 });
  expect(await runRlog(backup, { isTerminal: true })).toMatchObject({ code: 2, out: '' });
  for (const args of [
    ['verify', '-'],
    ['restore', '-', '--data', join(folder, 'master')],
  ]) {
    const short = await runRlog(args, { input: Readable.from(chunks.slice(0, -1)) });
    expect([short.code, short.out + short.complaints]).toEqual([
      1,
      expect.stringContaining('standard input has no trailer'),
    ]);
    expect(await runRlog(args, { input: Readable.from(chunks) })).toMatchObject({
      code: 0,
      out: expect.stringContaining('\t600\t'),
    });
  }
  expect(await run('verify', '/dev/zero')).toMatchObject({
    code: 1,
    out: expect.stringContaining('/dev/zero is not a backup'),
  });
});

describe('rlog export', () => {
  beforeEach(() => master.reader.moveHead(100));

  it('holds every committed entry, although the node that it is given lags', async () => {
    secondary.reader.moveHead(1);
    secondary.master = services[0].url;
    const { code, out } = await run('export', '-', '--url', services[1].url);
    expect([code, out.trimEnd().split('\n').length]).toEqual([0, 100]);
  });

  it('fails when its output is closed', async () => {
    expect(await runRlog(['export', '--url', services[0].url], { signal: AbortSignal.abort() })).toMatchObject({
      code: 1,
      complaints: expect.stringContaining('incomplete'),
    });
  });
});

describe('a file that cannot be used is named, with the reason', () => {
  const [none, underFile] = ['none', 'log.backup/new'];
  const missing = 'there is no such file or folder';
  it.each([
    [['backup', `${none}/new`], `${none} cannot be used: ${missing}`],
    [['backup', underFile], 'log.backup cannot be used: a file is where a folder must be'],
    [['backup', 'folder', '--overwrite'], 'folder cannot be used: it is a folder'],
    [['backup', 'new', '--since', none], `${none} cannot be used: ${missing}`],
    [['backup', 'new', '--since', 'folder'], 'folder is a folder, not a backup of a log'],
    [['export', `${none}/new`], `${none} cannot be used: ${missing}`],
    [['import', none], `${none} cannot be used: ${missing}`],
    [['import', 'folder'], 'folder cannot be used: it is a folder'],
    [['verify', none], `${none} cannot be used: ${missing}`],
    [['restore', none, '--data', 'new'], `${none} cannot be used: ${missing}`],
    [['restore', 'folder', '--data', 'new'], 'folder is a folder without a backup set'],
    [['restore', 'log.backup', '--data', 'log.backup'], 'log.backup cannot be used: a file is where a folder must be'],
  ])('%j', async (args, said) => {
    await mkdir(join(folder, 'folder'));
    expect(await run('backup', file)).toMatchObject({ code: 0 });
    const isPath = (arg: string, at: number) => at > 0 && !arg.startsWith('--');
    const { code, complaints } = await run(...args.map((arg, at) => (isPath(arg, at) ? join(folder, arg) : arg)));
    expect([code, complaints]).toEqual([1, `rlog: ${join(folder, said)}\n`]);
    expect((await readdir(folder)).sort()).toEqual(['folder', 'log.backup']);
  });
});

describe('rlog restore', () => {
  const restored = () => join(folder, 'master');

  it('makes the folder of a node, once', async () => {
    await run('backup', file);
    const { code, out } = await run('restore', file, '--data', restored(), '--until', '500');
    const { logId, lastSeq, node } = (await inspectStore(nodeFileSystem, restored())) ?? {};
    expect([code, lastSeq, node]).toEqual([0, 500, 'master']);
    expect(out).toContain(`${restored()}\t500\t${logId}\n`);
    expect(out).toContain(`LOG_ID=${logId}`);
    const again = await run('restore', file, '--data', restored());
    expect(again).toMatchObject({ code: 1, complaints: expect.stringContaining('is not empty') });
  });

  it('says what the backup no longer has at --until', async () => {
    const { backups, droppedSeq } = await TrimmedLog.make();
    await writeFile(file, await backupBytes(backups));
    const { code, complaints } = await run('restore', file, '--data', restored(), '--until', '80');
    expect([code, complaints]).toEqual([0, expect.stringContaining(`no longer has entries 1 to ${droppedSeq}, so`)]);
    const { out } = await run('restore', file, '--data', join(folder, 'other'), '--until', '80', '--json');
    expect(JSON.parse(out)).toMatchObject({ last: 80, missing: { first: 1, last: droppedSeq } });
  });

  it.each([
    ['81', /ends before --until: it was made at 2026-05-01T12.*last entry is 80/],
    ['2026-02-01', /leaves out a trim after entry 80/],
  ])('warns of --until %s', async (until, warning) => {
    await writeFile(file, await backupBytes((await TrimmedLog.make()).backups));
    expect((await run('restore', file, '--data', restored(), '--until', until)).complaints).toMatch(warning);
  });

  // Every entry of the backup has the time 2026-01-01T00:00:00.000Z.
  it.each([
    ['2026-01-01', '2026-01-01T00:00:00.000Z', ENTRIES],
    ['2025-12-31T24:00Z', '2026-01-01T00:00:00.000Z', ENTRIES],
    ['2026-01-01T00:00:00+0000', '2026-01-01T00:00:00.000Z', ENTRIES],
    ['2026-01-01 01:00:00+01', '2026-01-01T00:00:00.000Z', ENTRIES],
    ['2025-12-31T23:59:59.9999999999Z', '2025-12-31T23:59:59.999Z', 0],
  ])('takes --until %s as %s, and says so', async (text, until, last) => {
    await run('backup', file);
    const { code, out } = await run('restore', file, '--data', restored(), '--until', text);
    expect([code, out]).toEqual([0, expect.stringContaining(`--until means ${until}.`)]);
    expect(out.includes('The log had no entry then.')).toBe(last === 0);
    const json = await run('restore', file, '--data', join(folder, 'other'), '--until', text, '--json');
    expect(JSON.parse(json.out)).toMatchObject({ until, last });
  });

  it('takes an age for --until', async () => {
    await run('backup', file);
    const earliest = Date.now() - 7_200_000;
    const { out } = await run('restore', file, '--data', restored(), '--until', '2h', '--json');
    const untilMs = Date.parse(JSON.parse(out).until);
    expect(untilMs).toBeGreaterThanOrEqual(earliest);
    expect(untilMs).toBeLessThanOrEqual(Date.now() - 7_200_000);
  });

  it('takes digits for a seq, although they spell a date', async () => {
    await run('backup', file);
    const { out } = await run('restore', file, '--data', restored(), '--until', '20250101', '--json');
    expect(JSON.parse(out)).toMatchObject({ last: ENTRIES, backupEnd: { seq: ENTRIES } });
    expect(JSON.parse(out)).not.toHaveProperty('until');
  });

  it('says how the lost log itself goes on', async () => {
    await run('backup', file);
    const { out } = await run(
      'restore',
      file,
      '--data',
      restored(),
      '--same-log',
      '--node',
      'a',
      '--log-name',
      'drill',
    );
    expect(out).toContain('Start a with LOG_ID=0000000000000001');
    expect(out).toContain('rlog force drill');
    expect((await inspectStore(nodeFileSystem, restored()))?.logName).toBe('drill');
  });

  it.each([
    [['--until', 'yesterday'], 'must be a seq or a time with its zone'],
    [['--until', '00010101'], 'must be a seq or a time with its zone'],
    [['--until', '2026-05'], 'must be a seq or a time with its zone'],
    [['--until', '2026-05-01T12:00'], 'must have a time of day and a zone'],
    [['--until', '2026-02-30'], 'must be a date, a time of day and a zone that exist'],
    [['--until', '2026-02-30T12:00:00Z'], 'must be a date, a time of day and a zone that exist'],
    [[], '--data must name the folder to make'],
  ])('with %j ends with 2', async (more, complaint) => {
    const given = more.length === 0 ? [] : ['--data', restored()];
    const { code, complaints } = await run('restore', file, ...given, ...more);
    expect([code, complaints]).toEqual([2, expect.stringContaining(complaint)]);
  });
});

it('rlog verify names the byte at which a backup is damaged', async () => {
  await run('backup', file);
  const bytes = await readFile(file);
  bytes[600_000] = (bytes[600_000] ?? 0) ^ 1;
  await writeFile(file, bytes);
  expect(await run('verify', file)).toMatchObject({ code: 1, out: expect.stringMatching(/is damaged at byte \d+/) });
  await writeFile(file, bytes.subarray(0, 600_000));
  expect(await run('verify', file)).toMatchObject({ code: 1, out: expect.stringContaining('it was truncated') });
  expect(await run('restore', file, '--data', join(folder, 'master'))).toMatchObject({ code: 1 });
  expect(await run('verify', join(folder, 'none'))).toMatchObject({ code: 1 });
});

describe('of a log that was trimmed', () => {
  const data = () => join(folder, 'master');
  let log: TrimmedLog;

  beforeEach(async () => {
    log = await TrimmedLog.make();
    await writeFile(file, await backupBytes(log.backups));
    expect(await run('restore', file, '--data', data())).toMatchObject({
      code: 0,
      out: expect.stringContaining('\t21\t'),
    });
  });

  it('rlog verify says from which entry on a backup or a folder has it', async () => {
    const first = log.droppedSeq + 1;
    for (const path of [file, data()]) {
      const { out } = await run('verify', path, '--json');
      expect(JSON.parse(out)).toMatchObject({ entries: 81 - first, first, seq: 80, fault: null });
    }
  });

  it('rlog verify finds that the ids of trimmed entries are lost', async () => {
    await rm(join(data(), 'ids'), { recursive: true });
    const { code, out } = await run('verify', data());
    expect([code, out]).toEqual([1, expect.stringContaining('ids: it has the ids up to record 0')]);
  });
});
