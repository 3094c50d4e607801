/** A program that a real npm runs, through a shell that stays in between or that replaces itself. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { needing } from '#tests/support/requirements';

const PROGRAM = `
  require(${JSON.stringify(require.resolve('tsx/cjs'))});
  require(${JSON.stringify(require.resolve('#launcher/end-with-npm'))}).endWithNpm();
  process.on('SIGTERM', () => process.stdout.write('told to end', () => process.exit()));
  setTimeout(() => process.exit(), 30_000);
  process.stderr.write('running');`;

needing("Linux's /proc").each([
  ['SIGKILL', 'node program.js; true'],
  ['SIGTERM', 'node program.js; true'],
  ['SIGKILL', 'exec node program.js'],
])('ends after npm gets %s while it runs "%s"', async (signal, start) => {
  const cwd = mkdtempSync(join(tmpdir(), 'rlog-npm-'));
  try {
    writeFileSync(join(cwd, 'program.js'), PROGRAM);
    writeFileSync(join(cwd, 'package.json'), JSON.stringify({ scripts: { start } }));
    const npm = spawn('npm', ['start', '--silent'], { cwd, stdio: ['ignore', 'pipe', 'pipe'] });
    expect(String(await once(npm.stderr, 'data'))).toBe('running');
    npm.kill(signal);
    expect(await text(npm.stdout)).toBe('told to end');
  } finally {
    rmSync(cwd, { recursive: true });
  }
});
