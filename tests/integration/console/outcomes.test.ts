/** What the console says about the user's own actions, when a real cluster cannot complete them. */
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { launchBrowser, testInBrowser } from '#tests/support/browser';
import { eventually } from '#tests/support/eventually';
import { onCluster } from '#tests/support/real/cluster';
import { signOutDuringBackup } from './backup-to-file';

const folder = mkdtempSync(join(tmpdir(), 'rlog-outcomes-'));
const TOKEN_FILE = join(folder, 'token');
let browser: Browser | undefined;

afterEach(() => browser?.close());
afterAll(() => rmSync(folder, { recursive: true }));

async function open(url) {
  browser = await launchBrowser();
  const page = await browser.newPage();
  await page.goto(url);
  return page;
}

const rowOf = (page, message) => page.locator('.sent-append', { has: page.getByText(message, { exact: true }) });

/** Sends an append that waits for an absent node, and resolves once the page shows its seq. */
async function appendAndWait(page, message) {
  await page.getByLabel('Message').fill(message);
  await page.keyboard.press('Enter');
  await rowOf(page, message)
    .getByText(/^#\d+$/)
    .waitFor();
}

async function signIn(page, token) {
  await page.getByRole('textbox', { name: 'Token' }).fill(token);
  await page.keyboard.press('Enter');
}

function setToken(token) {
  writeFileSync(`${TOKEN_FILE}.new`, token);
  renameSync(`${TOKEN_FILE}.new`, TOKEN_FILE);
}

testInBrowser(
  'appends whose master stops are unknown, and are stored once when they are sent again',
  onCluster({}, async (cluster) => {
    const master = await cluster.start();
    await cluster.node('secondary-2').stop();
    const page = await open(cluster.node('secondary-1').url);
    await page.getByText('Accepts appends').waitFor();
    // The first two wait in open requests, and the others poll.
    const messages = ['one', 'two', 'three', 'four'];
    for (const message of messages) await appendAndWait(page, message);
    await page.waitForRequest(/4\/replication/);
    await master.stop();
    for (const message of messages) await rowOf(page, message).getByText('Unknown', { exact: true }).waitFor();

    await rowOf(page, 'three').getByRole('button', { name: 'Send again' }).click();
    await rowOf(page, 'three').getByText('It may be in the log').waitFor();
    expect(await page.getByText('Nothing was stored').count()).toBe(0);

    await cluster.start(['secondary-2']);
    await page.getByText('All 3 nodes are up.').waitFor();
    for (const message of messages) {
      await rowOf(page, message).getByRole('button', { name: 'Send again' }).click();
      await rowOf(page, message).getByText('nothing new was stored').waitFor();
    }
    expect(await cluster.master.messages()).toEqual(messages);
  }),
);

testInBrowser(
  'a removal names the node that it waits for, and takes effect after its dialog is closed',
  onCluster({}, async (cluster) => {
    const master = await cluster.start();
    await cluster.node('secondary-2').stop();
    const page = await open(`${master.url}/#/cluster`);
    const row = page.getByRole('row', { name: /^secondary-1 / });
    await row.getByRole('button', { name: 'Remove' }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByText('The removal waits for secondary-2').waitFor();
    await dialog.getByRole('button', { name: 'Remove' }).click();
    await master.process.line('the order', ({ event }) => event === 'member.remove-ordered');
    await page.keyboard.press('Escape');
    await dialog.waitFor({ state: 'detached' });
    await page.getByRole('alert').getByText('It then takes effect.').waitFor();
    await cluster.startSecondary('secondary-2');
    await row.waitFor({ state: 'detached' });
  }),
);

testInBrowser(
  'a typo keeps the token that works, a revoked token is named, and signing out clears the page',
  onCluster(
    { secondaries: ['secondary-1', 'secondary-2'], env: { API_TOKEN_FILE: TOKEN_FILE, READ_TOKEN: 'reader' } },
    async (cluster) => {
      setToken('first');
      const [master] = await Promise.all([cluster.startMaster(), cluster.startSecondary('secondary-1')]);
      await eventually('it is ready', async () => expect((await master.get('/readyz')).status).toBe(200));
      const page = await open(master.url);
      const dialog = page.getByRole('dialog');
      await signIn(page, '“reader”');
      await dialog.getByText('tokens are plain ASCII').waitFor();
      expect(await dialog.innerText()).not.toContain('Authorization');
      await signIn(page, 'reader');

      await page.getByLabel('Message').fill('hello');
      await page.getByLabel('Message').press('Enter');
      await signIn(page, 'frist');
      await dialog.getByText('does not accept it').waitFor();
      await page.keyboard.press('Escape');
      await page.reload();
      await page.getByText('Accepts appends').waitFor();

      await signOutDuringBackup(page);
      await dialog.getByText('This node requires a token.').waitFor();
      expect(await page.getByRole('article').count()).toBe(0);
      await signIn(page, 'first');

      // The node closes the append's connection, and the browser sends it again with the revoked token.
      await appendAndWait(page, 'revoked');
      setToken('second');
      await page.getByRole('main').getByText('The token is no longer accepted.').waitFor();
      await signIn(page, 'second');
      await rowOf(page, 'revoked').getByText('Unknown', { exact: true }).waitFor();
    },
  ),
);
