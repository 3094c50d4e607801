/** The page /docs in a browser, at real nodes that need a token and are published below a path. */

import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Locator, Page } from 'playwright-core';
import { launchBrowser, testInBrowser } from '#tests/support/browser';
import { beyondCi } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { onCluster } from '#tests/support/real/cluster';
import { makePlace, removePlace } from '#tests/support/real/npm-start';

const TOKEN = 'a-token-of-this-test-0123456789';
/** The height of a small laptop's window. */
const SCREEN_PX = 600;
/** Would be an element if it were not text. */
const MARKUP = '<img src=x id=markup> **Київ**';

const GRANTS_FILE = join(mkdtempSync(join(tmpdir(), 'rlog-docs-')), 'grants.json');
afterAll(() => rmSync(join(GRANTS_FILE, '..'), { recursive: true }));

/** Enters a token in the dialog "Authorize", and resolves with the dialog's verdict. */
async function authorize(page: Page, token: string): Promise<string> {
  await page.getByRole('button', { name: 'Authorize', exact: true }).click();
  const dialog = page.locator('.modal-ux');
  await dialog.locator('#auth-bearer-value').fill(token);
  await dialog.locator('button.authorize').click();
  const verdict = await dialog.getByText(/^Authorized$|was refused/).innerText();
  await dialog.getByText('Close', { exact: true }).click();
  return verdict;
}

/**
 * Signs out in the console and on /docs, and returns to the other page through the back/forward cache. The
 * page must show /docs, and be signed in.
 */
async function expectSignOutToReachCachedPages(page: Page, consoleUrl: string): Promise<void> {
  const back = () => page.goBack({ waitUntil: 'commit' });
  const forward = () => page.goForward({ waitUntil: 'commit' });
  const signOut = page.getByRole('button', { name: 'Sign out' });
  await page.evaluate('globalThis.isSamePage = true');
  await page.goto(consoleUrl);
  await signOut.waitFor();
  await back();
  await page.locator('.opblock').first().waitFor();
  // The cache is in use, and a page whose token is unchanged keeps its state.
  expect(await page.evaluate('globalThis.isSamePage')).toBe(true);

  await forward();
  await signOut.click();
  await back();
  await page.getByText('This node needs a token').waitFor();

  await forward();
  await page.getByRole('textbox', { name: 'Token' }).fill(TOKEN);
  await page.keyboard.press('Enter');
  await signOut.waitFor();
  await page.getByRole('link', { name: 'HTTP API' }).click();
  await page.getByRole('button', { name: 'Authorize', exact: true }).click();
  await page.getByText('Logout', { exact: true }).click();
  await page.getByText('This node needs a token').waitFor();
  await back();
  await page.getByRole('dialog').getByText('This node requires a token.').waitFor();
}

/** Opens an operation, sends it after `edit`, and resolves with the response and the curl command. */
async function execute(page: Page, operationId: string, edit?: (operation: Locator) => Promise<unknown>) {
  const operation = page.locator(`.opblock[id$="-${operationId}"]`);
  const toggle = operation.locator('.opblock-summary-control');
  await toggle.click();
  await edit?.(operation);
  const clear = operation.getByRole('button', { name: 'Clear' });
  await operation.getByRole('button', { name: 'Execute' }).waitFor();
  if (await clear.isVisible()) await clear.click();
  await operation.getByRole('button', { name: 'Execute' }).click();
  const response = operation.locator('.live-responses-table .response');
  const status = Number.parseInt(await response.locator('.response-col_status').innerText(), 10);
  const text = await response.innerText();
  const curl = await operation.locator('.curl').innerText();
  await toggle.click();
  return { status, text, curl };
}

/** Runs `use` on the page, which may neither leave its node nor violate its policy. */
async function onPage(url: string, use: (page: Page) => Promise<void>): Promise<void> {
  const browser = await launchBrowser({}, { cachesPages: true });
  try {
    const page = await browser.newPage();
    page.setDefaultTimeout(60_000);
    const faults: string[] = [];
    const base = url.replace(/docs\/?$/, '');
    page.on('request', (request) => {
      // A redirect that is not followed is reported as a request too, but gets no response.
      if (request.redirectedFrom() === null && !/^(data|blob):/.test(request.url()) && !request.url().startsWith(base))
        faults.push(request.url());
    });
    page.on('response', (response) => void (response.url().startsWith(base) || faults.push(response.url())));
    page.on(
      'console',
      (message) => void (/Content Security Policy/.test(message.text()) && faults.push(message.text())),
    );
    page.on('pageerror', (error) => faults.push(String(error)));
    const policy = (await page.goto(url))?.headers()['content-security-policy'];
    expect(policy).toContain("default-src 'none'");
    expect(policy).not.toContain('unsafe');
    await use(page);
    expect(faults).toEqual([]);
  } finally {
    await browser.close();
  }
}

beyondCi(testInBrowser)(
  'one appends, reads and tails from the page of the master',
  onCluster({ secondaries: [] }, async (cluster) => {
    const master = await cluster.start();
    await onPage(`${master.url}/docs`, async (page) => {
      await page.locator('.opblock').first().waitFor();
      const routes = await page.locator('.opblock-summary-method, .opblock-summary-path').allInnerTexts();
      expect(routes.slice(0, 4).map((text) => text.replace(/[^\w/]/g, ''))).toEqual([
        'POST',
        '/messages',
        'GET',
        '/messages',
      ]);
      expect(await page.locator('.info code').allInnerTexts()).toContain('npm start');

      const example = await execute(page, 'postMessages', async (operation) => {
        const button = await operation.getByRole('button', { name: 'Execute' }).boundingBox();
        const top = await operation.boundingBox();
        expect(Number(button?.y) - Number(top?.y)).toBeLessThan(SCREEN_PX);
      });
      expect(example).toMatchObject({ status: 201, text: expect.stringContaining('Hello') });
      expect(example.curl).toMatch(/^curl -L -X/);
      const body = JSON.stringify({ message: MARKUP });
      const edited = await execute(page, 'postMessages', async (operation) => {
        await operation.getByRole('button', { name: /^Show \d+ optional parameters$/ }).click();
        await operation.getByPlaceholder('w', { exact: true }).fill('majority');
        await operation.locator('textarea').fill(body);
      });
      expect(edited.status).toBe(201);
      await execute(page, 'postMessages', async (operation) =>
        expect(await operation.getByPlaceholder('w', { exact: true }).inputValue()).toBe('majority'),
      );
      expect(await execute(page, 'getMessages')).toMatchObject({ status: 200, text: expect.stringContaining(MARKUP) });
      const tail = await execute(page, 'getMessages', async (operation) => {
        expect(await operation.getByText(MARKUP).count()).toBeGreaterThan(0);
        expect(await page.locator('#markup').count()).toBe(0);
        await operation.locator('.response[data-code="200"] select').first().selectOption('text/event-stream');
      });
      expect(tail.text).toMatch(/data: .*Hello[\s\S]*only the start of an event stream/);
    });
    expect((await master.get('/messages/2')).json()).toMatchObject({ message: MARKUP });
  }),
);

beyondCi(testInBrowser)(
  'with a limited grant, the page of a secondary appends the two events of the NDJSON example',
  onCluster({ secondaries: ['secondary-1'], env: { GRANTS_FILE, API_TOKEN: 'operator' } }, async (cluster) => {
    const grants = { greeter: { tokens: [TOKEN], append: ['greetings'] } };
    writeFileSync(GRANTS_FILE, JSON.stringify(grants));
    const nodes = await Promise.all([cluster.startMaster(), cluster.startSecondary('secondary-1')]);
    await eventually('the nodes are ready', async () => {
      for (const { url } of nodes) expect((await fetch(`${url}/readyz`)).status).toBe(200);
    });
    const headers = { Authorization: `Bearer ${TOKEN}` };
    expect((await fetch(`${nodes[1].url}/state`, { headers })).status).toBe(403);
    await onPage(`${nodes[1].url}/docs`, async (page) => {
      expect(await authorize(page, `“${TOKEN}”`)).toContain('tokens are plain ASCII');
      await authorize(page, TOKEN);
      expect(await execute(page, 'postMessages')).toMatchObject({ status: 201 });
    });
    await onPage(`${nodes[0].url}/docs`, async (page) => {
      await authorize(page, TOKEN);
      const bulk = await execute(page, 'postMessages', (operation) =>
        operation.getByLabel('Request content type').selectOption('application/x-ndjson'),
      );
      expect(bulk).toMatchObject({ status: 201, text: expect.stringContaining('"count": 2') });
    });
  }),
);

testInBrowser(
  'with a token and below a path, the page of a secondary appends through the master, and signs out',
  onCluster({ secondaries: ['secondary-1'], env: { API_TOKEN: TOKEN } }, async (cluster) => {
    const place = await makePlace();
    const below = `http://127.0.0.1:${place.port}/rlog/one`;
    await removePlace(place, []);
    const [master] = await Promise.all([
      cluster.startMaster(),
      cluster.startSecondary('secondary-1', { HTTP_PORT: `${place.port}`, PUBLIC_URL: below }),
    ]);
    await eventually('the nodes are ready', async () => {
      for (const url of [master.url, below]) expect((await fetch(`${url}/readyz`)).status).toBe(200);
    });
    await onPage(`${below}/docs/`, async (page) => {
      await page.getByText('This node needs a token').waitFor();
      expect(await authorize(page, 'a-wrong-token')).toBe('The token was refused.');
      expect(await authorize(page, `Bearer ${TOKEN} `)).toBe('Authorized');
      const { status, curl } = await execute(page, 'postMessages');
      expect(status).toBe(201);
      const { stdout } = await promisify(execFile)('sh', ['-c', curl]);
      expect(JSON.parse(stdout)).toMatchObject({ seq: 2 });

      await page.reload();
      expect(await execute(page, 'getNodesNodeHealth')).toMatchObject({ status: 200 });
      expect(await execute(page, 'postLogTrim')).toMatchObject({
        status: 307,
        text: expect.stringContaining(`${master.url}/docs`),
      });
      await expectSignOutToReachCachedPages(page, `${below}/`);
    });
  }),
);
