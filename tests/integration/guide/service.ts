/**
 * Runs the service of docs/guide.md from its listings, with one change: each handler first waits for an
 * effect that the test controls.
 */
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { build } from 'esbuild';
import { freePorts } from '#launcher/broker/ports';
import { eventually } from '#tests/support/eventually';
import type { RealCluster } from '#tests/support/real/cluster';
import { type Environment, RealProcess, RUN_DIR } from '#tests/support/real/process';
import { ROOT } from '#tools/build';
import { guidePage } from '#tools/transcripts/guide';
import { saveListings } from '#tools/transcripts/replay';

/** Bundles the folder's `./src/main.ts` into its `./main.mjs`, which uses the client of this checkout. */
export async function bundleMain(folder: string): Promise<void> {
  await build({
    entryPoints: [join(folder, 'src/main.ts')],
    outfile: join(folder, 'main.mjs'),
    bundle: true,
    format: 'esm',
    platform: 'node',
    nodePaths: [join(ROOT, 'node_modules')],
    alias: { 'replicated-log': join(ROOT, 'dist/packages/client/index.js') },
    external: [join(ROOT, 'dist/*')],
  });
}

export class GuideService {
  /** Each handler's effect gets the number of entries in its batch, and the handler waits for it. */
  readonly effects = { revenue: async (_: number) => undefined, invoices: async (_: number) => undefined };
  process: RealProcess;
  private readonly folder = mkdtempSync(join(RUN_DIR, 'guide-'));
  private url: string;
  private readonly effectServer = createServer((request, response) => {
    const [, handler, count] = request.url.split('/');
    void this.effects[handler](Number(count)).then(() => response.end());
  }).unref();

  /** @param page the guide's text, which a test may have changed */
  constructor(
    private readonly env: Environment = {},
    private readonly page = guidePage(),
  ) {}

  /** The cluster kills the process after the test. @param logUrl replaces the addresses of all nodes */
  async start(cluster: RealCluster, logUrl: string): Promise<this> {
    const [port] = await freePorts([undefined]);
    this.url = `http://127.0.0.1:${port}`;
    await once(this.effectServer.listen(0, '127.0.0.1'), 'listening');
    await this.compile(logUrl, port);
    this.process = RealProcess.start({ name: 'service', dist: this.folder, script: 'main.mjs', env: this.env });
    cluster.processes.push(this.process);
    await eventually('the service listens', () => expect(this.process.said.stdout).toContain('listening'));
    return this;
  }

  /** Resolves with the status and the body, as in "200 ready". */
  async get(path: string): Promise<string> {
    const response = await fetch(`${this.url}${path}`);
    return `${response.status} ${(await response.text()).trim()}`;
  }

  until(path: string, answer: RegExp): Promise<void> {
    return eventually(`${path} answers ${answer}`, async () => expect(await this.get(path)).toMatch(answer));
  }

  private async compile(logUrl: string, port: number): Promise<void> {
    mkdirSync(join(this.folder, 'src'));
    saveListings(this.page, this.folder);
    this.edit('client', /urls: \[.*\]/, `urls: ['${logUrl}']`);
    this.edit('main', /\b3000\b/, `${port}`);
    for (const handler of Object.keys(this.effects)) {
      const url = `http://127.0.0.1:${this.effectServer.address().port}/${handler}/`;
      this.edit(handler, /async \((entries)?\) => \{/, `$& await fetch('${url}' + entries.length);`);
    }
    await bundleMain(this.folder);
  }

  private edit(listing: string, pattern: RegExp, replacement: string): void {
    const file = join(this.folder, 'src', `${listing}.ts`);
    const text = readFileSync(file, 'utf8');
    expect(text).toMatch(pattern);
    writeFileSync(file, text.replace(pattern, replacement));
  }
}
