import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ROOT } from '#tools/build';

// Debian 13 has npm 9.2, and a development package asks for 9.5. tools/run.js checks the version of Node.
test('a package that asks for a newer npm does not stop the installation', () => {
  const cwd = mkdtempSync(join(tmpdir(), 'rlog-npmrc-'));
  try {
    copyFileSync(join(ROOT, '.npmrc'), join(cwd, '.npmrc'));
    writeFileSync(join(cwd, 'package.json'), '{"engines": {"npm": ">=999"}}');
    const { status } = spawnSync('npm install --dry-run --offline --prefix .', { cwd, shell: true });
    expect(status).toBe(0);
  } finally {
    rmSync(cwd, { recursive: true });
  }
});
