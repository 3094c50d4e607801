/** The version of package.json is repeated in some files that cannot read it. */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { VERSION } from '#process/version';

const textOf = (file: string) => readFileSync(resolve(__dirname, '../../..', file), 'utf8');

it.each([
  ['Dockerfile', /^ARG VERSION=(.*)$/m],
  ['package-lock.json', /"version": "(.*?)"/],
])('%s has it', (file, place) => {
  expect(place.exec(textOf(file))?.[1]).toBe(VERSION);
});

it('is a prerelease of a new version exactly while the changelog has unreleased changes', () => {
  const [newest, ...earlier] = textOf('CHANGELOG.md').match(/(?<=^## ).*$/gm) ?? [];
  const [release, prerelease] = VERSION.split('-');
  expect(newest).toBe(prerelease === undefined ? VERSION : 'Unreleased');
  expect(earlier).not.toContain(release);
});
