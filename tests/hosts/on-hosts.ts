/** Gives the tests of a file their three hosts, and checks what every outage must leave behind. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { OutageResult } from '../support/hosts/outage';
import { whyNoHosts } from '../support/hosts/requirements';
import { Sandbox } from '../support/hosts/sandbox/sandbox';
import type * as scenarios from './scenarios';

type Hosts = Sandbox<typeof scenarios>;

/** Ends a test that hangs; every wait in it has a shorter bound. */
const TEST_MS_MAX = 6 * 60_000;
const LINES_SHOWN = 60;

const missing = whyNoHosts();
if (missing !== null && process.env.REQUIRE_HOSTS === '1') throw new Error(`REQUIRE_HOSTS=1, but ${missing}`);

if (missing !== null) process.stderr.write(`The host tests are skipped: ${missing}\n`);

let shared: Hosts | null = null;
let hasPassed = false;

/** Tests share the brokers until one fails, which may leave its fault in place. */
export function testOnHosts(name: string, body: (hosts: Hosts) => Promise<unknown>): void {
  if (missing !== null) {
    test.skip(`${name} (${missing})`, () => undefined);
    return;
  }
  const run = async () => {
    hasPassed = false;
    if (shared === null) {
      shared = new Sandbox(join(__dirname, 'scenarios.ts'));
      await shared.call('start', shared.folders);
    }
    await body(shared);
    hasPassed = true;
  };
  test(name, run, TEST_MS_MAX);
}

/** Appends resume while the host is down and continue at its return, or `play` rejects. */
export async function expectSurvived(hosts: Hosts, scenario: scenarios.Scenario): Promise<OutageResult> {
  const QUEUE_TYPE = process.env.RLOG_TEST_QUEUE_TYPE ?? 'quorum';
  const result = await hosts.call('play', { ...scenario, settings: { QUEUE_TYPE, ...scenario.settings } });
  const { gapMs, acked, entriesByHost, elections, duplicateIds } = result;
  const { currentTestName } = expect.getState();
  process.stderr.write(`${currentTestName}: no ack for ${gapMs.down} ms, at the return for ${gapMs.back} ms\n`);

  const [entries = [], ...others] = entriesByHost;
  expect(entries.map(({ id, seq }) => ({ id, seq }))).toEqual(acked.toSorted((a, b) => a.seq - b.seq));
  expect(new Set(entries.map(({ message }) => message)).size).toBe(entries.length);
  expect(others).toEqual([entries, entries]);
  expect(duplicateIds).toEqual([]);
  // This also shows that the fault took effect and that the logs are read.
  if (scenario.host === scenario.master)
    expect(elections.map(({ node }) => node)).toContainEqual(notBeing(scenario.host));
  return result;
}

function notBeing(host: string): unknown {
  return expect.not.stringMatching(`^${host}$`);
}

afterEach(async () => {
  if (hasPassed || shared === null) return;
  await shared.stop();
  process.stderr.write(lastLinesOfNodes(shared.folders.logs));
  shared = null;
});

afterAll(() => shared?.stop());

/** CI keeps no files, so the logs of the last scenario go to the output. */
function lastLinesOfNodes(logs: string): string {
  const scenarios = readdirSync(logs).filter((name) => /^\d/.test(name));
  const last = scenarios.sort((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10)).at(-1);
  const folder = last === undefined ? logs : join(logs, last);
  const tailOf = (file: string) => readFileSync(file, 'utf8').split('\n').slice(-LINES_SHOWN).join('\n');
  return readdirSync(folder)
    .map((name) => `--- ${join(folder, name)}\n${tailOf(join(folder, name))}`)
    .join('');
}
