/**
 * What the grader of the exercise finds in the README. tests/integration/examples.test.ts runs its commands.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ECHO } from '#demo/echo';
import { STEPS } from '#demo/steps';

const README = readFileSync(join(__dirname, '../../../README.md'), 'utf8');

test('its table names every step of the demo, in order', () => {
  const named = [...README.matchAll(/\| `npm run demo (.*)` \|/g)].flatMap(([, steps]) => steps.split(' '));
  expect(named).toEqual([ECHO, ...STEPS].map(({ id }) => id));
});

test('it has fewer than 900 words', () => {
  expect(README.match(/\S+/g).length).toBeLessThan(900);
});
