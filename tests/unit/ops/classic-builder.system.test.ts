/** Without buildx, Compose 5 builds with Docker's classic builder. The acceptance tests use BuildKit. */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';

/** The classic builder knows no heredoc, and of the instructions' flags only these. */
const CLASSIC_FLAGS = ['--from', '--chown'];

function buildKitSyntaxIn(dockerfile: string): string[] {
  const instructions = dockerfile.match(/^(?:COPY|ADD|RUN) .*/gm) ?? [];
  return instructions.filter((line) => {
    const flags = /^\w+((?: --\S+)*)/.exec(line)[1].match(/--[\w-]+/g) ?? [];
    return line.includes('<<') || flags.some((flag) => !CLASSIC_FLAGS.includes(flag));
  });
}

test.each(['Dockerfile', 'rabbitmq/Dockerfile'])('%s needs no BuildKit', (file) => {
  expect(buildKitSyntaxIn(readFileSync(resolve(__dirname, '../../..', file), 'utf8'))).toEqual([]);
});

test.each(['COPY --from=build --chmod=644 a b', 'RUN --mount=type=cache,target=/a npm ci', 'RUN <<EOF'])(
  'the check finds "%s"',
  (line) => expect(buildKitSyntaxIn(`FROM a\n${line}\nRUN npm ci --omit=dev\n`)).toEqual([line]),
);
