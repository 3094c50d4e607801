import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PAGES } from '#tools/reference/pages';

const ROOT = join(__dirname, '../../../..');

test.each(Object.entries(PAGES))('%s says what the code does; else: npm run reference', (path, textOf) => {
  expect(readFileSync(join(ROOT, path), 'utf8')).toBe(textOf());
});
