/** Dependabot updates the base images in the Dockerfiles; these files must follow. */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';

const textOf = (file: string) => readFileSync(resolve(__dirname, '../../..', file), 'utf8');
const baseOf = (dockerfile: string) => /^FROM ([^$\s]+) AS default-base$/m.exec(textOf(dockerfile))?.[1];

test('the broker is pinned to a minor version', () => {
  expect(baseOf('rabbitmq/Dockerfile')).toMatch(/^rabbitmq:\d+\.\d+-management$/);
});

test.each([
  ['rabbitmq/Dockerfile', 'packages/launcher/broker/docker.ts'],
  ['rabbitmq/Dockerfile', 'tools/test-runner/docker-tests.ts'],
  ['Dockerfile', 'tools/test-runner/docker-tests.ts'],
])('the base image of %s is the one in %s', (dockerfile, file) => {
  expect(textOf(file)).toContain(`'${baseOf(dockerfile)}'`);
});
