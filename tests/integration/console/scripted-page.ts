/**
 * Builds the console's page on a scripted source, serves it under the policy that the nodes set, and
 * opens it in a browser. What the browser complains of fails the test that opened it.
 */
import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { extname, join } from 'node:path';
import { promisify } from 'node:util';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import type { ClusterView } from '#console/model/view';
import { launchBrowser } from '#tests/support/browser';
import type { ScriptedSource } from './scripted/scripted-source';

const ROOT = join(__dirname, '../../..');
const VITE = join(ROOT, 'node_modules/vite/bin/vite.js');

const POLICY =
  "default-src 'none'; script-src 'self'; worker-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:";

/** For what a test waits for in the page. */
const WAIT_MS_MAX = 15_000;

const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript',
  '.css': 'text/css',
};

export class ScriptedSite {
  private constructor(
    private readonly folder: string,
    private readonly server: Server,
    private readonly browser: Browser,
  ) {}

  static async open(): Promise<ScriptedSite> {
    const folder = await mkdtemp(join(tmpdir(), 'rlog-console-'));
    const config = ['--config', 'packages/console/vite.config.mts', '--configLoader', 'runner'];
    const args = ['build', 'tests/integration/console/scripted', ...config, '--outDir', folder, '--logLevel', 'warn'];
    const [browser] = await Promise.all([
      launchBrowser(),
      promisify(execFile)(process.execPath, [VITE, ...args], { cwd: ROOT }),
    ]);
    const server = serve(folder);
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    return new ScriptedSite(folder, server, browser);
  }

  async close(): Promise<void> {
    await this.browser.close();
    await new Promise((resolve) => this.server.close(resolve));
    await rm(this.folder, { recursive: true });
  }

  /** Runs `use` on a page that shows `view`, and rejects if the browser complained of anything. */
  async visit(view: ClusterView, options: BrowserContextOptions, use: (page: Page) => Promise<void>): Promise<void> {
    const context = await this.browser.newContext({ viewport: { width: 1280, height: 900 }, ...options });
    const complaints: string[] = [];
    try {
      const page = await context.newPage();
      page.setDefaultTimeout(WAIT_MS_MAX);
      page.on('pageerror', (error) => complaints.push(String(error)));
      page.on('console', (message) => {
        if (message.type() === 'error' || message.type() === 'warning') complaints.push(message.text());
      });
      await page.goto(`http://127.0.0.1:${(this.server.address() as AddressInfo).port}/`);
      await show(page, view);
      await page.getByRole('heading', { name: 'Append' }).waitFor();
      await use(page);
      expect(complaints).toEqual([]);
    } finally {
      await context.close();
    }
  }
}

/** Runs `tell` in the page, with its scripted source. */
export function script<T, Given>(
  page: Page,
  tell: (source: ScriptedSource, given: Given) => T,
  given: Given,
): Promise<T> {
  return page.evaluate(`(${String(tell)})(scripted, ${JSON.stringify(given)})`);
}

export function show(page: Page, view: ClusterView): Promise<void> {
  return script(page, (source, shown) => source.show(shown), view);
}

function serve(folder: string): Server {
  return createServer((request, response) => {
    const path = request.url === '/' ? '/index.html' : (request.url ?? '');
    readFile(join(folder, path)).then(
      (content) => {
        const type = TYPES[extname(path)] ?? 'application/octet-stream';
        response.writeHead(200, { 'Content-Type': type, 'Content-Security-Policy': POLICY }).end(content);
      },
      () => response.writeHead(404).end(),
    );
  });
}
