/** A Prometheus that scrapes nodes of a test, where it is installed (Debian: prometheus). */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { freePorts } from '#launcher/broker/ports';

const RULES = resolve(__dirname, '../../../ops/prometheus/rules.yml');

export const hasPrometheus = spawnSync('prometheus', ['--version']).status === 0;

interface Rule {
  readonly name: string;
  /** `ok` once it was evaluated without an error. */
  readonly health: string;
  readonly state: string;
}

export class Prometheus {
  private constructor(
    private readonly url: string,
    private readonly directory: string,
    private readonly child: ChildProcess,
  ) {}

  /** Scrapes these nodes every second, and evaluates the rules of ops/. */
  static async start(nodes: readonly { readonly url: string }[]): Promise<Prometheus> {
    const directory = mkdtempSync(join(tmpdir(), 'rlog-prometheus-'));
    const targets = nodes.map(({ url }) => new URL(url).host);
    const config = {
      global: { scrape_interval: '1s', evaluation_interval: '1s' },
      rule_files: [RULES],
      scrape_configs: [{ job_name: 'replicated-log', static_configs: [{ targets }] }],
    };
    // JSON is YAML.
    writeFileSync(join(directory, 'prometheus.yml'), JSON.stringify(config));
    const [port] = await freePorts([undefined]);
    const at = `127.0.0.1:${port}`;
    const flags = [`--config.file=${directory}/prometheus.yml`, `--storage.tsdb.path=${directory}/data`];
    const child = spawn('prometheus', [...flags, `--web.listen-address=${at}`], { stdio: 'ignore' });
    return new Prometheus(`http://${at}`, directory, child);
  }

  /** Number of series that a query finds now. Rejects while Prometheus starts, and for a bad query. */
  async seriesOf(query: string): Promise<number> {
    const { result } = await this.ask<{ readonly result: readonly unknown[] }>(
      `query?query=${encodeURIComponent(query)}`,
    );
    return result.length;
  }

  async rules(): Promise<readonly Rule[]> {
    const { groups } = await this.ask<{ readonly groups: readonly { readonly rules: readonly Rule[] }[] }>('rules');
    return groups.flatMap(({ rules }) => rules);
  }

  async end(): Promise<void> {
    const ended = once(this.child, 'exit');
    this.child.kill('SIGKILL');
    await ended;
    rmSync(this.directory, { recursive: true });
  }

  private async ask<Data>(path: string): Promise<Data> {
    const response = await fetch(`${this.url}/api/v1/${path}`);
    if (!response.ok) throw new Error(`${response.status} ${await response.text()}`);
    return ((await response.json()) as { readonly data: Data }).data;
  }
}
