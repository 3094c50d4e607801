import { mkdirSync, mkdtempSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { compileModules } from '#tools/bundles';

test('a source that is restored with an old modification time is compiled again', () => {
  const root = mkdtempSync(join(tmpdir(), 'rlog-bundles-'));
  try {
    for (const folder of ['services', 'shared', 'packages']) mkdirSync(join(root, folder));
    for (const text of ['broken', 'restored']) {
      writeFileSync(join(root, 'shared/rule.ts'), `export const rule = '${text}';`);
      utimesSync(join(root, 'shared/rule.ts'), 1, 1);
      compileModules(root);
      expect(readFileSync(join(root, 'dist/shared/rule.js'), 'utf8')).toContain(text);
    }
  } finally {
    rmSync(root, { recursive: true });
  }
});
