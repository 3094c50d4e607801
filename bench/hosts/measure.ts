/** Measures the selected rows in a sandbox with three hosts, and replaces the sandbox after a failure. */
import { join, resolve } from 'node:path';
import { whyNoHosts } from '#tests/support/hosts/requirements';
import { Sandbox } from '#tests/support/hosts/sandbox/sandbox';
import { buildNameOf, inOrderOf } from '../load/builds';
import { say } from '../measure';
import type { Options } from '../options';
import { describeCommit, describeMachine, systemLoad } from '../report/report';
import type { HostRowResult, HostsRun } from './report';
import { HOST_ROWS, type HostRow } from './rows';
import type { Sample } from './samples';
import type * as sandboxed from './sandboxed';

type Hosts = Sandbox<typeof sandboxed>;

/** Per repetition: etcd draws its election timeout between 1 and 2 s, so one hang says little. */
const HANGS = 7;

/** @param save gets the run after each row */
export async function measureHosts(options: Options, save: (soFar: HostsRun) => void): Promise<HostsRun> {
  const missing = whyNoHosts();
  if (missing !== null) throw new Error(`--hosts cannot run: ${missing}`);
  const facts = { ...describeCommit(), isQuick: false, machine: describeMachine() };
  const loadBefore = systemLoad();
  const session = new HostsSession(options);
  const rows: HostRowResult[] = [];
  const soFar = (): HostsRun => {
    const load = [loadBefore, systemLoad()] as const;
    return { ...facts, at: new Date().toISOString(), broker: session.broker, load, rows };
  };
  try {
    for (const row of rowsOf(options)) {
      rows.push(await session.measure(row));
      save(soFar());
    }
  } finally {
    await session.stop();
  }
  return soFar();
}

function rowsOf({ hosts, rows: prefixes }: Options): readonly HostRow[] {
  const rows = HOST_ROWS.filter(({ group }) => hosts.includes(group));
  const unknown = prefixes.find((prefix) => !rows.some(({ title }) => title.startsWith(prefix)));
  if (unknown !== undefined)
    throw new Error(`no title begins with "${unknown}"; there are: ${rows.map(({ title }) => title).join('; ')}`);
  return rows.filter(({ title }) => prefixes.length === 0 || prefixes.some((prefix) => title.startsWith(prefix)));
}

interface Outcomes {
  readonly samples: Sample[];
  readonly failures: string[];
}

class HostsSession {
  broker = '';
  private hosts: Hosts | null = null;
  /** Counted across rows, so that the builds' order also alternates with one repetition. */
  private rounds = 0;

  constructor(private readonly options: Options) {}

  async measure(row: HostRow): Promise<HostRowResult> {
    const { dist, otherDist, repeat } = this.options;
    const own: Outcomes = { samples: [], failures: [] };
    const other: Outcomes = { samples: [], failures: [] };
    const turns = [() => this.takeTurn(row, dist, own)];
    if (otherDist !== null) turns.push(() => this.takeTurn(row, otherDist, other));
    const repetitions = row.group === 'overload' ? 1 : repeat;
    for (let done = 0; done < repetitions; done += 1) for (const turn of inOrderOf(this.rounds++, turns)) await turn();
    const { outage: _, ...described } = row;
    return { ...described, ...own, ...(otherDist !== null && { other: { name: buildNameOf(otherDist), ...other } }) };
  }

  async stop(): Promise<void> {
    await this.hosts?.stop();
    this.hosts = null;
  }

  private async takeTurn(row: HostRow, dist: string, { samples, failures }: Outcomes): Promise<void> {
    const hosts = this.hosts ?? (await this.start());
    say(`${row.title}, ${buildNameOf(dist)} …`);
    try {
      await hosts.call('setBuild', resolve(dist));
      const taken = await this.sample(hosts, row);
      for (const sample of taken) say(`    ${JSON.stringify(sample)}`);
      samples.push(...taken);
    } catch (error) {
      say(String(error));
      failures.push(String(error));
      await this.stop();
    }
  }

  private async start(): Promise<Hosts> {
    this.hosts = new Sandbox(join(__dirname, 'sandboxed.ts'));
    say(`starting three hosts; their logs go to ${this.hosts.folders.logs}`);
    this.broker = `RabbitMQ ${await this.hosts.call('start', this.hosts.folders, resolve(this.options.dist))}`;
    return this.hosts;
  }

  private async sample(hosts: Hosts, { group, outage, timeoutMs, etcdTimeoutMs }: HostRow): Promise<readonly Sample[]> {
    await hosts.call('setElectionTimeout', timeoutMs ?? null);
    if (outage !== undefined) return [await hosts.call('outage', outage)];
    return group === 'hung'
      ? hosts.call('hangs', HANGS, etcdTimeoutMs ?? null)
      : [await hosts.call('overload', this.options.overloadMinutes)];
  }
}
