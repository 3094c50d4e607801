/** The GitHub workflows cannot run here, so actionlint checks them. */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '#tools/build';

const WORKFLOWS = join(ROOT, '.github/workflows');
const hasActionlint = process.env.REQUIRE_ACTIONLINT === '1' || spawnSync('actionlint', ['--version']).status === 0;
const testWithActionlint = hasActionlint ? test : test.skip;

const read = (name) => readFileSync(join(WORKFLOWS, name), 'utf8');
const lint = (input) => spawnSync('actionlint', ['-no-color', '-'], { input, encoding: 'utf8' });

testWithActionlint.each(readdirSync(WORKFLOWS))('actionlint accepts %s', (name) => {
  expect(lint(read(name))).toMatchObject({ status: 0, stdout: '' });
});

testWithActionlint('actionlint rejects a workflow that needs a missing job', () => {
  const broken = read('pages.yml').replace('needs: build', 'needs: built');
  expect(lint(broken)).toMatchObject({ status: 1, stdout: expect.stringContaining('"built"') });
});
