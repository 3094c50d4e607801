/** The version of package.json is repeated in some files that cannot read it. */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { VERSION } from '#process/version';

it.each([
  ['Dockerfile', /^ARG VERSION=(.*)$/m],
  ['CHANGELOG.md', /^## (?!Unreleased$)(.*)$/m],
  ['package-lock.json', /"version": "(.*?)"/],
])('%s has it', (file, place) => {
  const text = readFileSync(resolve(__dirname, '../../..', file), 'utf8');
  expect(place.exec(text)?.[1]).toBe(VERSION);
});
