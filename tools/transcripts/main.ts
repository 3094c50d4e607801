/**
 * `npm run transcript`: makes the transcripts of a page again, by doing what they show, and puts
 * them between the marks of the page.
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { defineProgram } from '#process/cli/program';
import { runProgram, terminate } from '#process/cli/run-program';
import { ROOT } from '../build';
import { putBetween } from '../page';
import { api } from './api';
import { cli } from './cli';
import { codeTour } from './code-tour';
import { consolePictures } from './console';
import { docker } from './docker';
import { guide } from './guide';
import { labPictures } from './lab';
import { operations } from './operations';
import { pictures } from './pictures';
import { readme } from './readme';
import { fenced } from './replay';
import { interrupt } from './terminal';
import { tutorial } from './tutorial';

/** Takes an empty folder to work in. Resolves with the transcripts by the names of their marks. */
type Make = (home: string) => Promise<Readonly<Record<string, string>>>;

interface Script {
  /** The pages that hold its marks. */
  readonly files: readonly string[];
  readonly make: Make;
}

const PAGES: ReadonlyMap<string, Script> = new Map([
  ['readme', { files: ['README.md', 'docs/install.md'], make: readme }],
  ['tutorial', { files: ['docs/tutorial.md'], make: tutorial }],
  ['guide', { files: ['docs/guide.md'], make: guide }],
  ['tour', { files: ['docs/code-tour.md'], make: codeTour }],
  ['api', { files: ['docs/http-api.md', 'docs/reading.md', 'docs/writing-a-client.md'], make: api }],
  ['cli', { files: ['docs/cli.md'], make: cli }],
  ['docker', { files: ['docs/tutorial.md'], make: docker }],
  [
    'operations',
    {
      files: ['docs/operations/recovery.md', 'docs/operations/backup-retention.md'],
      make: operations,
    },
  ],
  ['console', { files: ['docs/console.md'], make: consolePictures }],
  ['lab', { files: ['docs/console.md'], make: labPictures }],
  ['pictures', { files: ['docs/tutorial.md'], make: pictures }],
]);
const NAMES = [...PAGES.keys()];

const PROGRAM = defineProgram({
  does: 'Makes the transcripts of pages again, by running what they show.',
  synopsis: [`npm run transcript -- [${NAMES.join(' | ')}] …`],
  options: {},
  operands: { min: 0, max: NAMES.length, rule: `At most ${NAMES.length} pages can be given.` },
  notes: `readme (the default), tutorial, guide, tour and docker run in a fresh clone of the last commit; the others run in
this checkout. console and lab take their pictures, and pictures those of RabbitMQ's management UI.
tutorial, guide and docker run the commands that the page prints, so edit those in the page.

Most need the ports 8000 to 8004, and guide also 3000; docker and pictures need a Docker engine and port 15672;
console, lab and pictures a Chromium (CHROMIUM_PATH names one that PATH does not have).
Exit codes: 0 written; 1 failed; 2 wrong use.`,
});

async function write(name: string): Promise<void> {
  const { files, make } = PAGES.get(name) as Script;
  const home = mkdtempSync(join(tmpdir(), `replicated-log-${name}-`));
  try {
    const transcripts = Object.entries(await make(home));
    for (const [mark, text] of transcripts) {
      const marks = [`<!-- transcript ${mark} -->`, '<!-- /transcript -->'] as const;
      const file = files.find((each) => readFileSync(join(ROOT, each), 'utf8').includes(marks[0]));
      if (file === undefined) throw new Error(`${marks[0]} is missing from ${files.join(' and ')}`);
      putBetween(join(ROOT, file), marks, `\n\n${fenced(text)}\n\n`);
    }
    if (transcripts.length > 0) process.stderr.write(`${files.join(', ')}: ${transcripts.length} new transcripts\n`);
  } finally {
    rmSync(home, { recursive: true, force: true });
  }
}

void runProgram(
  PROGRAM,
  async ({ operands }) => {
    const unknown = operands.filter((name) => !PAGES.has(name));
    for (const name of unknown) process.stderr.write(`no page is named ${name}; there are ${NAMES.join(', ')}\n`);
    if (unknown.length > 0) return 2;
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, interrupt);
    for (const name of operands.length === 0 ? ['readme'] : operands) await write(name);
    return 0;
  },
  { onReaderGone: terminate },
);
