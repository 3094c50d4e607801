/** The settings in the manual's recipes, as a master reads them. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readMasterSettings } from '#master/config';

test('the log for data that expires sooner bounds its ids as well as its entries', () => {
  const page = readFileSync(join(__dirname, '../../../docs/sharing.md'), 'utf8');
  const command = page.split('## Data that expires sooner')[1].split('```')[1];
  const settings = Object.fromEntries([...command.matchAll(/([A-Z_]+)=(\S+)/g)].map(([, ...pair]) => pair));
  expect(readMasterSettings(settings).retention).toMatchObject({ ageMs: expect.any(Number), ids: expect.any(Number) });
});
