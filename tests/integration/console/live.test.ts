/** The console at real nodes, in a browser: what its views show is what happens to the cluster. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, BrowserContext, Locator, Page } from 'playwright-core';
import { decodeEnd } from '#storage/backup/format';
import { launchBrowser, testInBrowser } from '#tests/support/browser';
import { eventually } from '#tests/support/eventually';
import { brokerUrl, onCluster } from '#tests/support/real/cluster';
import { makePlace, NpmStart, removePlace } from '#tests/support/real/npm-start';
import { backUpToFile, failToBackUp } from './backup-to-file';
import { browseMessages } from './browse-messages';

/** Would be an element, and run, if it were not text. */
const HOSTILE = '<img src=x onerror="document.title = `run`">';
const PROMOTABLE = { PROMOTABLE: 'true', DEFAULT_W: 'majority' };

let browser: Browser;

beforeAll(() => {
  const page = join(__dirname, '../../../dist/console/index.html');
  if (!existsSync(page)) throw new Error(`there is no ${page}: npm run build`);
});

const cardOf = (page: Page, node: string): Locator => page.getByRole('article', { name: node, exact: true });
const rowOf = (page: Page, node: string): Locator => page.getByRole('row', { name: new RegExp(`^${node} `) });
const sentIn = (page: Page): Locator =>
  page.getByRole('list', { name: 'Appends from this page' }).getByRole('listitem');

/** A tab on the page of a node. What its policy forbids is put into `violations`. */
async function open(context: BrowserContext, url: string, violations: string[]): Promise<Page> {
  const page = await context.newPage();
  page.setDefaultTimeout(30_000);
  page.on('console', (message) => {
    if (message.text().includes('Content Security Policy')) violations.push(message.text());
  });
  page.on('pageerror', (error) => violations.push(String(error)));
  await page.goto(url);
  return page;
}

/**
 * Appends, again and again with the same id until it is acknowledged: a new master may be refused, or
 * succeeded, on a busy machine.
 */
async function append(page: Page, message: string, w: string): Promise<void> {
  await eventually(`${message} is acknowledged`, async () => {
    await page.getByLabel('Message').fill(message);
    await page.locator('input[name="id"]').fill(`w-${w}`);
    await page.locator('select[name="w"]').selectOption(w);
    await page.getByRole('button', { name: 'Append' }).click();
    const newest = sentIn(page).filter({ hasText: message }).first();
    await newest.getByText(/^(?:Acknowledged|Refused|Unknown|Timed out)$/).waitFor();
    expect(await newest.innerText()).toContain('Acknowledged');
  });
}

/** Appends twice with the same expected version, and finds the version in the table. */
async function appendToStream(page: Page): Promise<void> {
  await page.locator('input[name="id"]').clear();
  await page.getByLabel('Stream').fill('cart-7');
  await page.getByLabel('Type').fill('opened');
  for (const outcome of ['cart-7 v1', 'stream "cart-7" is at version 1, but you expected 0. Nothing was stored.']) {
    await page.getByLabel('Expected version').fill('0');
    await page.getByLabel('Message').fill('hello');
    await page.keyboard.press('Enter');
    await sentIn(page).getByText(outcome).waitFor();
  }
  await page.getByRole('link', { name: 'Messages' }).click();
  await page.getByRole('columnheader', { name: 'Version' }).waitFor();
  await page.getByRole('row', { name: 'cart-7 1 opened hello' }).waitFor();
  await page.getByRole('link', { name: 'Overview' }).click();
}

/** Confirms an operation on a member, and waits until it has succeeded. */
async function operate(page: Page, node: string, [action, verb]: [string, string], token: string): Promise<void> {
  await rowOf(page, node).getByRole('button', { name: action }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByRole('button', { name: verb }).click();
  await dialog.getByLabel('Admin token').fill(token);
  await dialog.getByRole('button', { name: verb }).click();
  await dialog.waitFor({ state: 'detached' });
}

/** Either survivor can win the election, but a tab without a token can only use secondary-1 as its master. */
async function untilOpenNodeLeads(cluster): Promise<void> {
  const headers = { Authorization: 'Bearer operator', 'Content-Type': 'application/json' };
  const transfer = { method: 'POST', path: '/members/transfer', headers, body: '{"to":"secondary-1"}' };
  await eventually('secondary-1 leads', async () => {
    // A secondary only redirects it.
    await cluster.node('secondary-2').ask(transfer);
    expect(await cluster.node('secondary-1').health()).toMatchObject({ role: 'master', readOnly: false });
  });
}

/** Downloads a backup as a browser without a file picker does. */
async function backUp(page: Page): Promise<Buffer> {
  await page.evaluate('showSaveFilePicker = undefined');
  const [download] = await Promise.all([
    page.waitForEvent('download'),
    page.getByRole('button', { name: 'Download backup' }).click(),
  ]);
  await page.getByText('Backup complete').waitFor();
  return readFileSync(await download.path());
}

testInBrowser(
  'a page on a secondary appends, operates the log, survives the master, and asks for a token where there is one',
  onCluster({ env: PROMOTABLE }, async (cluster) => {
    browser = await launchBrowser();
    const violations: string[] = [];
    try {
      const master = await cluster.start(['secondary-1']);
      await cluster.startSecondary('secondary-2', { API_TOKEN: 'operator', READ_TOKEN: 'reader' });
      await cluster.ready(master);
      await cluster.untilAllVote(master);
      const context = await browser.newContext();
      const serving = cluster.node('secondary-1');
      const tabs = [
        await open(context, serving.url, violations),
        await open(context, serving.url, violations),
        await open(context, serving.url, violations),
      ] as const;
      for (const tab of tabs) await cardOf(tab, 'master').getByText('Leads the log').waitFor();
      const { text } = await serving.get('/metrics');
      expect(text.match(/rlog_http_requests_total\{method="GET",route="\/state",.* (\d+)$/m)?.[1]).toBe('1');

      await append(tabs[0], HOSTILE, '2');
      for (const tab of tabs) await cardOf(tab, 'secondary-1').locator('dd').first().getByText('1').waitFor();
      expect(await tabs[0].locator('img').count()).toBe(0);
      expect(await tabs[0].title()).not.toBe('run');

      const admin = await open(context, `${cluster.node('secondary-2').url}/#/cluster`, violations);
      await admin.getByRole('dialog').getByLabel('Token').fill('reader');
      await admin.keyboard.press('Enter');
      await admin
        .locator('[data-title="Disk free"]')
        .first()
        .getByText(/\d [MGT]iB/)
        .waitFor();
      expect(decodeEnd(await backUp(admin))?.end).toMatchObject({ entries: 1 });
      await admin.reload();
      await failToBackUp(admin);
      expect(decodeEnd(await backUpToFile(admin))?.end).toMatchObject({ entries: 1 });
      // First to the node that proxies the request, then back.
      for (const node of ['secondary-2', 'master']) {
        await operate(admin, node, ['Make master', 'Transfer'], 'operator');
        await rowOf(admin, node).getByText('Master', { exact: true }).waitFor();
      }
      await cluster.untilAllVote(master);
      await cardOf(tabs[1], 'master').getByText('Leads the log').waitFor();

      await master.kill();
      await untilOpenNodeLeads(cluster);
      await cardOf(tabs[1], 'master').getByText('Leads the log').waitFor({ state: 'detached' });
      await tabs[1].getByText('Accepts appends').waitFor();
      expect(await tabs[1].getByLabel('Write concern').inputValue()).toBe('majority');
      expect(await tabs[0].getByLabel('Write concern').inputValue()).toBe('2');
      await tabs[1].getByText(/^Node "master" is /).waitFor();
      expect(await tabs[1].locator('.flow-node', { hasText: '· master' }).count()).toBe(1);
      await append(tabs[1], 'without the first master', 'majority');
      await eventually('the successor has it', async () => {
        expect(await serving.messages()).toEqual([HOSTILE, 'without the first master']);
      });

      await appendToStream(tabs[1]);

      const closed = await open(context, cluster.node('secondary-2').url, violations);
      await closed.getByRole('dialog').getByLabel('Token').fill('Bearer operator');
      await closed.getByRole('dialog').getByRole('button', { name: 'Sign in' }).click();
      await closed.getByText('Accepts appends').waitFor();
      await browseMessages(closed, 'operator');

      await operate(admin, 'master', ['Remove', 'Remove'], 'operator');
      await rowOf(admin, 'master').waitFor({ state: 'detached' });
      await admin.getByRole('button', { name: 'Add member' }).click();
      await admin.getByLabel('Node id').fill('secondary-3');
      await admin.keyboard.press('Enter');
      await admin.getByLabel('Admin token').fill('operator');
      await admin.keyboard.press('Enter');
      await rowOf(admin, 'secondary-3').waitFor();

      await serving.kill();
      const alert = tabs[1].getByRole('alert', { name: 'Summary' });
      await alert.getByText('No connection to secondary-1').waitFor();
      await alert.getByRole('link', { name: 'secondary-2' }).click();
      await tabs[1].getByRole('dialog').getByLabel('Token').waitFor();
      expect(violations).toEqual([]);
    } finally {
      await browser.close();
    }
  }),
);

testInBrowser(
  'under npm start, a paused node is Suspected, duplicates are counted, and Heal all ends both',
  async () => {
    const place = await makePlace();
    // Suspected has to last until a slow browser has shown it.
    const launcher = new NpmStart(place, [], { env: { AMQP_URL: brokerUrl(), UNHEALTHY_AFTER_MS: '10s' } });
    browser = await launchBrowser();
    try {
      await launcher.isUp();
      const page = await open(await browser.newContext(), `http://127.0.0.1:${place.port}`, []);
      const controls = page.getByRole('group', { name: 'secondary-1' });
      await controls.getByRole('button', { name: 'Pause' }).click();
      await cardOf(page, 'secondary-1').getByText('Suspected').waitFor();
      await controls.getByRole('button', { name: 'Resume' }).click();
      await cardOf(page, 'secondary-1').getByText('Healthy').waitFor();

      await controls.getByLabel('Duplicate').fill('100');
      await controls.getByLabel('Duplicate').press('Enter');
      await cardOf(page, 'secondary-1').getByText('Faults').waitFor();
      await append(page, 'twice', 'all');
      await page
        .getByTitle('secondary-1', { exact: true })
        .getByText(/\d duplicate/)
        .waitFor();

      await controls.getByRole('button', { name: 'Pause' }).click();
      await cardOf(page, 'secondary-1').getByText('Suspected').waitFor();
      await page.getByRole('button', { name: 'Heal all' }).click();
      await cardOf(page, 'secondary-1').getByText('Healthy').waitFor();
      await eventually('its faults are cleared', async () => {
        const faults = await fetch(`http://127.0.0.1:${place.port + 1}/faults`);
        expect(await faults.json()).toMatchObject({ duplicateRate: 0 });
      });
    } finally {
      await browser.close();
      launcher.signal('SIGTERM');
      await launcher.ended();
      await removePlace(place, [launcher]);
    }
  },
);
