/** The file of `rlog lab --out` in a browser: by double click, on a static server, and inside a course page. */

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Browser } from 'playwright-core';
import { simulate } from '#simulator/simulation';
import { launchBrowser, testInBrowser } from '#tests/support/browser';
import { beyondCiSample } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { ROOT } from '#tools/build';

const folder = mkdtempSync(join(tmpdir(), 'rlog lab #'));
const file = join(folder, 'Übung 1.html');
const fileUrl = pathToFileURL(file).href;
const PATH = '/course/week%201/lab.html';

let server: Server;
let origin: string;
let browser: Browser | null = null;

const writeLab = (...options) =>
  execFileSync(process.execPath, [join(ROOT, 'dist/packages/cli/main.js'), 'lab', '--out', file, ...options], {
    encoding: 'utf8',
  });

beforeAll(async () => {
  writeLab();
  const course = (sandbox) =>
    `<link rel="icon" href="data:,"><p style="height: 3000px">Week 1</p><iframe ${sandbox} src="${PATH}#lab?scene=gap" width="1200" height="800"></iframe>`;
  const pages = {
    [PATH]: readFileSync(file),
    '/embedded': course(''),
    '/sandboxed': course('sandbox="allow-scripts allow-forms"'),
  };
  server = createServer((request, response) => {
    const [path, query] = request.url.split('?');
    if (query === 'no-workers') response.setHeader('Content-Security-Policy', "worker-src 'none'");
    response.writeHead(path in pages ? 200 : 404, { 'Content-Type': 'text/html' }).end(pages[path]);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});
afterEach(() => Promise.all(browser?.contexts().map((context) => context.close()) ?? []));
afterAll(async () => {
  await browser?.close();
  server.closeAllConnections();
  server.close();
  rmSync(folder, { recursive: true });
});

/** Opens a page, and takes the network away once it has loaded. */
async function visit(url: string) {
  browser ??= await launchBrowser();
  const context = await browser.newContext({ offline: url.startsWith('file:') });
  const page = await context.newPage();
  const complaints: string[] = [];
  const requests: string[] = [];
  page.on('console', (message) => complaints.push(message.text()));
  page.on('pageerror', ({ message }) => complaints.push(message));
  context.on('request', (request) => request.url().startsWith('blob:') || requests.push(request.url().split('#')[0]));
  await page.goto(url);
  await context.setOffline(true);
  return { page, complaints, requests };
}

/** The share of an element's height that lies within its window. */
const shownPartOf = (locator) =>
  locator.evaluate((element) => {
    const { top, bottom } = element.getBoundingClientRect();
    return Math.max(0, Math.min(bottom, innerHeight) - Math.max(top, 0)) / (bottom - top);
  });

/** Plays the end of Total order without its rule, with a visit to the code tour in between. */
async function playLesson(lab) {
  await lab.getByRole('link', { name: 'Total order', exact: true }).click();
  await lab.getByRole('switch', { name: 'Without this rule' }).check();
  await lab.getByText('log matching and the checksum').waitFor();
  await lab.getByRole('button', { name: 'Slow motion' }).click();
  for (const step of [1, 2, 3]) {
    await lab.getByText(`Step ${step} of 5`, { exact: true }).waitFor();
    await lab.getByRole('button', { name: 'Next' }).click();
  }
  await lab.getByText('Step 4 of 5', { exact: true }).waitFor();
  await lab.getByRole('link', { name: 'Code tour' }).click();
  await lab.getByRole('heading', { name: 'Order', exact: true }).waitFor();
  expect(await lab.locator('h2:target').textContent()).toBe('Order');
  expect(await lab.locator('.lab-caption').isVisible()).toBe(false);
  await lab.getByRole('link', { name: 'Back to the lab' }).click();
  // Playwright scrolls to whatever it clicks, so the scene's place is checked before the next click.
  await lab.locator('.lab-caption').waitFor();
  await eventually('the scene is in view', async () => expect(await shownPartOf(lab.locator('.lab-caption'))).toBe(1));
  await lab.locator('button:focus', { hasText: 'Next' }).click();
  await lab.getByText('The gap stays.').waitFor();
}

test('the file is smaller than 1.5 MB, and names no path of the machine that built it', () => {
  expect(statSync(file).size).toBeLessThan(1_500_000);
  expect(readFileSync(file, 'utf8')).not.toContain(ROOT);
});

testInBrowser.each([
  ['from the disk', () => fileUrl],
  ...beyondCiSample(['below a path of a static server', () => `${origin}${PATH}`]),
])('a lesson plays %s without a request', async (_, url) => {
  const { page, complaints, requests } = await visit(url());
  await page.getByRole('link', { name: 'Play the first scene' }).click();
  await playLesson(page);
  expect({ complaints, requests }).toEqual({ complaints: [], requests: [url()] });
});

testInBrowser.each(['sandboxed', ...beyondCiSample('embedded')])('a lesson plays in an iframe, %s', async (course) => {
  const { page, complaints, requests } = await visit(`${origin}/${course}`);
  const lab = page.frameLocator('iframe');
  await page.locator('iframe').scrollIntoViewIfNeeded();
  await playLesson(lab);
  expect({ complaints, requests }).toEqual({ complaints: [], requests: [`${origin}/${course}`, `${origin}${PATH}`] });
});

testInBrowser('the lab does not scroll the page that embeds it', async () => {
  const { page } = await visit(`${origin}/embedded`);
  await page.frameLocator('iframe').getByText('Step 1 of 5', { exact: true }).waitFor({ state: 'attached' });
  expect(await page.evaluate('scrollY')).toBe(0);
});

testInBrowser('every link stays in the file, even while appends are refused', async () => {
  const { page } = await visit(`${fileUrl}#lab?scene=quorum&step=4`);
  await page.getByRole('region', { name: 'Blocked and refused' }).getByText('no-quorum').waitFor();
  const links = await page.locator('a').evaluateAll((all) => all.map((link) => link.getAttribute('href')));
  const targets = await page.locator('[id]').evaluateAll((all) => all.map(({ id }) => `#${id}`));
  expect(links).toContain('#quorum');
  expect(links.filter((href) => !href.startsWith('#lab') && !targets.includes(href))).toEqual([]);
});

testInBrowser('a recording links to the file, and repeats what was done', async () => {
  const { page } = await visit(fileUrl);
  await page.getByText('Accepts appends').waitFor();
  await page.getByRole('button', { name: 'Record' }).click();
  await page.getByLabel('Message', { exact: true }).fill('<b>recorded</b>');
  await page.getByRole('button', { name: 'Append', exact: true }).click();
  await page.locator('.lab-client').waitFor();
  await page.getByRole('button', { name: 'Make the link' }).click();
  const link = await page.getByLabel('Link to what was recorded').inputValue();
  expect(link.split('#')[0]).toBe(fileUrl);
  // The link is selected once, and leaves the focus alone while time runs.
  await page.locator('.lab-link:focus').waitFor();
  await page.getByLabel('Message', { exact: true }).focus();
  await page.locator('.lab-client-acknowledged').waitFor();
  await page.keyboard.type('typed', { delay: 40 });
  expect(await page.getByLabel('Message', { exact: true }).inputValue()).toBe('typed');

  const again = await visit(link);
  await again.page.locator('.lab-client-acknowledged').getByText('<b>recorded</b>').waitFor();
});

testInBrowser('--seed prints a link to that run, which ends with the same hash as in Node', async () => {
  const link = /^The lab is at (\S+)\n$/.exec(writeLab('--seed', '7'))[1];
  const { page } = await visit(link);
  await page.getByLabel('Speed').selectOption('Fastest');
  expect(await page.getByText('The run has ended').textContent()).toContain(simulate({ seed: 7 }).hash);
});

testInBrowser('a site that forbids workers gets a message instead of an empty page', async () => {
  const { page } = await visit(`${origin}${PATH}?no-workers`);
  expect(await page.getByText('could not start its simulation').textContent()).toContain('allows web workers');
});
