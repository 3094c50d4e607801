/**
 * Follows docs/tutorial.md in order on one log, and compares the results with those that it prints.
 *
 * In CI, demo.test.ts and the walk-throughs play the same steps.
 */
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { withQuietTerminals } from '#tests/support/quiet-terminals';
import { brokerUrl } from '#tests/support/real/cluster';
import { makePlace, removePlace } from '#tests/support/real/npm-start';
import { needing } from '#tests/support/requirements';
import { ROOT } from '#tools/build';
import { blockOf, fenced } from '#tools/transcripts/replay';
import { follow, tutorialPage } from '#tools/transcripts/tutorial';

/** What a reader compares with the page. Ids, times, pids, counters and the winner of the election differ. */
const FACT = new RegExp(
  [
    /^\d+: .*|^(ok|degraded|read-only) .*/,
    /"seq":\d+|"message":"[^"]*"|"acks":\[.*?\]|\/problems\/[\w-]+|\d{3}(?= [\d.]+s$)/,
    /replication\.(delay-injected|loss-injected|failure-injected|gap) seq=\d+/,
    /ready, \d+ entries|^Entry \d+|\S+ (is stopped|was removed)|is the master|^rlog: .*\(\d{3}\)$/,
    /^hello$|^failures .*|.* complete$/,
  ]
    .map(({ source }) => source)
    .join('|'),
  'gm',
);

/** A background job prints whenever it ends. */
function factsOf(transcript: string): string[] {
  const facts = transcript.match(FACT) ?? [];
  return / &( |$)/m.test(transcript) ? facts.toSorted() : facts;
}

/** A folder like a built clone, so that `data` and the page's programs stay out of this checkout. */
function linkCheckout(folder: string): void {
  const { scripts, bin, name, exports } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ scripts, name, exports }));
  for (const part of ['tools', 'dist']) symlinkSync(join(ROOT, part), join(folder, part));
  mkdirSync(join(folder, 'node_modules/.bin'), { recursive: true });
  symlinkSync(join(ROOT, bin.rlog), join(folder, 'node_modules/.bin/rlog'));
}

/** Five nodes from `port` on, and then the echo server. */
function withPorts(page: string, port: number): string {
  return page
    .replace(/\b800([012])\b/g, (_, node) => `${port + Number(node)}`)
    .replace(/^(.*npm start)(?: --( .*))?$/gm, `$1 -- --port ${port}$2`)
    .replace('npm run -s echo:server', `HTTP_PORT=${port + 5} $&`)
    .replace('npm run -s echo:client', `ECHO_URL=http://127.0.0.1:${port + 5} $&`);
}

needing('bash, curl and the script of util-linux')(
  'the tutorial, followed in order, shows what it prints, and can be started afresh',
  async () => {
    const place = await makePlace(6);
    const cwd = place.dataDir;
    const env = { ...process.env, AMQP_URL: brokerUrl(), LOG_NAME: place.logName };
    const terminal = { cwd, env, shown: (text: string) => text.trimEnd() };
    const page = withPorts(tutorialPage(), place.port);
    const expectFollowed = async (text: string) => {
      const made = await follow(terminal, text);
      const marks = Object.keys(made).filter((mark) => blockOf(text, mark) !== '');
      const seen = marks.map((mark) => [mark, factsOf(fenced(made[mark]))]);
      expect(seen).toEqual(marks.map((mark) => [mark, factsOf(blockOf(text, mark))]));
      return made;
    };
    await withQuietTerminals(async () => {
      linkCheckout(cwd);
      const made = await expectFollowed(page);
      const upTo = (last: number) => Array.from({ length: last }, (_, at) => `Msg${at + 1}`).join(' ');
      expect(made.retry).toContain(`${place.port + 1}: ${upTo(6)}\n`);
      expect(made['retry-log']).toContain('replication.duplicate seq=6');
      expect(made.order).toContain(`${upTo(9)}\n${place.port + 2}: ${upTo(7)}\n`);
      expect(made['all-faults']).toMatch(/"duplicates":[1-9]/);
      for (const counter of ['duplicates', 'gaps', 'fetches', 'redelivered'])
        expect(blockOf(page, 'all-faults')).toMatch(new RegExp(`"${counter}":[1-9]`));
      expect(made.quorum.split(`: ${upTo(14)}`)).toHaveLength(4);

      rmSync(join(cwd, 'data'), { recursive: true });
      const again = await expectFollowed(page.slice(0, page.indexOf('## The steps')));
      expect(again.append).toContain('{"seq":1,');
    }).finally(() => removePlace(place, []));
  },
);
