import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const ROOT = join(__dirname, '../../../..');
const { bin } = require(join(ROOT, 'package.json'));

test.each([
  ['rlog', '--help\n'],
  ['replicated-log', 'up --help\n'],
])('%s asks for a build in a fresh clone, and runs it afterwards', (name, stdout) => {
  const clone = mkdtempSync(join(tmpdir(), 'rlog-bin-'));
  const run = () => spawnSync(process.execPath, [join(clone, bin[name]), '--help'], { encoding: 'utf8' });
  try {
    cpSync(join(ROOT, 'packages/cli'), join(clone, 'packages/cli'), { recursive: true });
    expect(run()).toMatchObject({ status: 1, stderr: expect.stringContaining('npm run build') });

    mkdirSync(join(clone, 'dist/packages/cli'), { recursive: true });
    writeFileSync(join(clone, 'dist/packages/cli/main.js'), "console.log(process.argv.slice(2).join(' '));");
    expect(run()).toMatchObject({ status: 0, stdout });
  } finally {
    rmSync(clone, { recursive: true });
  }
});
