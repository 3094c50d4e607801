import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RecordSource } from '#tests/contract/log-records';
import { backupBytes, FakeBackups } from '#tests/support/fakes/backups';
import { filesWith } from '#tests/support/files-with';
import { needing } from '#tests/support/requirements';

const MAIN = join(__dirname, '../../../../../packages/cli/main.ts');

needing('POSIX signals')('a piped restore that is killed leaves no backup in TMPDIR', async () => {
  const [source, log] = [new RecordSource(), new FakeBackups()];
  await log.append(source.epochRecord(), source.entry({ message: 'hunter2'.repeat(300_000) }));
  const backup = await backupBytes(log);
  const TMPDIR = mkdtempSync(join(tmpdir(), 'rlog-piped-'));
  const args = ['--import', 'tsx', MAIN, 'restore', '-', '--data', join(TMPDIR, 'data')];
  const child = spawn(process.execPath, args, { env: { TMPDIR } });
  const exited = once(child, 'exit');
  // The backup exceeds the pipe's buffer, so most of it has been copied when the write completes.
  await new Promise((resolve) => child.stdin.write(backup, resolve));
  child.kill('SIGKILL');
  const result = [await exited, filesWith(TMPDIR, 'hunter2')];
  rmSync(TMPDIR, { recursive: true });
  expect(result).toEqual([[null, 'SIGKILL'], []]);
});
