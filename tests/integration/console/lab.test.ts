/** The lab in a browser, as `npm run lab` serves it. */

import { readdirSync, readFileSync } from 'node:fs';
import type { Server } from 'node:http';
import { join } from 'node:path';
import type { AxeResults } from 'axe-core';
import type { Browser, Page } from 'playwright-core';
import type { Call, FromWorker } from '#console/lab/play/calls';
import { serveConsole } from '#launcher/lab';
import { simulate } from '#simulator/simulation';
import { launchBrowser, testInBrowser } from '#tests/support/browser';
import { beyondCiSample } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { ROOT } from '#tools/build';

const BUILT = join(ROOT, 'dist', 'console');
const AXE = readFileSync(require.resolve('axe-core/axe.min.js'), 'utf8');

let server: Server;
let origin: string;
let browser: Browser | null = null;

beforeAll(async () => {
  ({ server, url: origin } = await serveConsole(BUILT, 0));
});
// An open lab keeps playing, and takes a core from the tests after it.
afterEach(() => Promise.all(browser?.contexts().map((context) => context.close()) ?? []));
afterAll(async () => {
  await browser?.close();
  server.closeAllConnections();
  server.close();
});

/** @returns the page, and what it complains of: also where its worker breaks the policy */
async function visit(address: string): Promise<{ readonly page: Page; readonly complaints: readonly string[] }> {
  browser ??= await launchBrowser();
  const page = await browser.newPage();
  const complaints: string[] = [];
  page.on('console', (message) => complaints.push(message.text()));
  page.on('pageerror', ({ message }) => complaints.push(message));
  await page.goto(`${origin}/${address}`);
  return { page, complaints };
}

testInBrowser('a seed has the same trace hash in the browser as in Node', async () => {
  const seeds = [1, 2, 3, 4, ...beyondCiSample(...Array.from({ length: 20 }, (_, at) => 5 + at))];
  // No page is there, and so no other lab that takes time.
  const { page } = await visit('nothing');
  const worker = readdirSync(join(BUILT, 'assets')).find((name) => /^worker-.*\.js$/.test(name));
  const hashes = await page.evaluate(runInWorker, { url: `${origin}/assets/${worker}`, seeds });
  expect(hashes).toEqual(seeds.map((seed) => simulate({ seed }).hash));
});

/** Runs in the page: each seed to its end, in the worker that the lab has. */
async function runInWorker({ url, seeds }: { url: string; seeds: readonly number[] }): Promise<(string | null)[]> {
  const worker = new Worker(url, { type: 'module' });
  const call = (name: Call['name'], ...args: unknown[]) => worker.postMessage({ call: 0, name, args });
  const hashes: (string | null)[] = [];
  for (const seed of seeds) {
    const ended = new Promise<string | null>((resolve) => {
      worker.onmessage = ({ data }: MessageEvent<FromWorker>) => {
        if (data.type === 'state' && data.status.isOver) resolve(data.status.hash);
      };
    });
    call('open', `?run=${seed}`);
    call('seek', Number.MAX_SAFE_INTEGER);
    hashes.push(await ended);
  }
  worker.terminate();
  return hashes;
}

testInBrowser('a scene is played step by step to its end', async () => {
  const { page, complaints } = await visit('#lab?scene=gap');
  await page.getByRole('button', { name: 'Slow motion' }).click();
  const next = page.getByRole('button', { name: 'Next' });
  for (const step of [1, 2, 3, 4]) {
    await page.getByText(`Step ${step} of 5`, { exact: true }).waitFor();
    await next.click();
  }
  await page.getByText('It fetches what it lacks from the master').waitFor();
  await page.getByText('Positions as a table').click();
  await page
    .getByRole('row', { name: /secondary-1/ })
    .getByText('4', { exact: true })
    .first()
    .waitFor();
  expect(complaints).toEqual([]);
});

testInBrowser('the switch replays a scene without its rule, joins the link, and leads to the code tour', async () => {
  const { page, complaints } = await visit('#lab?scene=gap&step=4');
  await page.getByText('secondary-1 has 1, 2 and 4 now').waitFor();
  await page.getByText('A secondary appends an entry only after all entries before it.').waitFor();
  await page.getByRole('switch', { name: 'Without this rule' }).check();
  await page.getByText('Its readers see a gap: Msg1, Msg2, Msg4.').waitFor();
  await page.getByText('log matching and the checksum').waitFor();
  expect(page.url()).toBe(`${origin}/#lab?scene=gap&step=4&without=order`);

  await page.reload();
  await page.getByRole('button', { name: 'Slow motion' }).click();
  await page.getByText('Step 4 of 5', { exact: true }).waitFor();
  await page.getByRole('button', { name: 'Next' }).click();
  await page.getByText('Step 5 of 5', { exact: true }).waitFor();
  await page.getByText('The gap stays.').waitFor();
  await page.getByRole('link', { name: 'Back' }).click();
  await page.getByText('Its readers see a gap').waitFor();
  await page.getByRole('switch', { checked: true }).uncheck();
  await page.getByText('secondary-1 has 1, 2 and 4 now').waitFor();

  const [tour] = await Promise.all([page.waitForEvent('popup'), page.getByRole('link', { name: 'Code tour' }).click()]);
  expect(await tour.locator('h2:target').textContent()).toBe('Order');
  expect(
    await tour
      .locator('pre')
      .first()
      .evaluate((code) => getComputedStyle(code).overflowX),
  ).toBe('auto');
  expect(complaints).toEqual([]);
});

testInBrowser.each([
  ['self-check&step=5', /client of Msg3\s*w=3 · waits/],
  ['quorum&step=5&without=quorum', /client of Msg2.*acknowledged, lost/],
  ...beyondCiSample(
    ['split-brain&step=4', /client of Late.*waits at node-1/],
    ['heartbeats&step=2', /secondary-1\s*Suspected/],
    ['retry&step=3', /secondary-1\s*Healthy, 1 duplicate/],
  ),
])('the diagram of scene %s shows %s', async (scene, text) => {
  const { page } = await visit(`#lab?scene=${scene}`);
  await page.getByRole('button', { name: 'Slow motion' }).click();
  await page.getByText(/^Step \d of \d$/).waitFor();
  // On a busy machine, the scene's bar can show the step as finished before the diagram does.
  await eventually('the diagram shows the end of the step', async () =>
    expect(await page.locator('.flow').textContent()).toMatch(text),
  );
});

testInBrowser('the lab opens with an invitation, and Next finishes a step before it begins another', async () => {
  const { page } = await visit('#lab');
  await page.getByRole('link', { name: 'Play the first scene' }).click();
  await page.getByText('Step 1 of 4', { exact: true }).waitFor();
  expect(await page.getByText('Play the first scene').count()).toBe(0);
  await page.getByLabel('Speed').selectOption('1/100 speed');
  const next = page.getByRole('button', { name: 'Next' });
  await next.click();
  await page.getByText('Step 2 of 4').waitFor();
  await page.getByRole('button', { name: 'Pause', exact: true }).first().click();
  await page.getByText('Step 2 of 4 …').waitFor();
  await next.click();
  await page.getByText('Step 2 of 4', { exact: true }).waitFor();
  expect(await page.locator('.flow').textContent()).toMatch(/client of Msg1\s*w=all · acknowledged/);
  expect(page.url()).toBe(`${origin}/#lab?scene=blocking&step=2`);
  await page.getByRole('link', { name: 'Blocking replication' }).click();
  await page.getByText('Step 1 of 4').waitFor();
});

testInBrowser('by keyboard, Next follows the choice of a scene, and Continue follows its last step', async () => {
  const { page } = await visit('#lab');
  await page.getByRole('link', { name: 'Play the first scene' }).press('Enter');
  await page.locator('button:focus', { hasText: 'Next' }).waitFor();
  await eventually('the scene is over', async () => {
    await page.keyboard.press('Enter');
    expect(await page.getByRole('link', { name: 'Continue' }).count()).toBe(1);
  });
  await page.keyboard.press('Tab');
  await page.keyboard.press('Enter');
  await page.getByRole('region', { name: 'Write concern' }).locator('button:focus', { hasText: 'Next' }).waitFor();
});

testInBrowser('at 1280 × 720, every lane of every step of Figure 8 is in the window', async () => {
  const { page } = await visit('#lab?scene=figure-8');
  for (const without of ['&without=commit', ...beyondCiSample('')])
    for (let step = 1; step <= 10; step += 1) {
      await page.evaluate((hash) => location.assign(hash), `#lab?scene=figure-8&step=${step}${without}`);
      await page.getByText(`Step ${step} of 10`).waitFor();
      const { y, height } = await page.locator('.lane-names').boundingBox();
      expect(y + height).toBeLessThanOrEqual(720);
    }
});

testInBrowser('the list of appends follows a rewind and a change of scene', async () => {
  const { page } = await visit('#lab');
  await page.getByRole('button', { name: 'Slow motion' }).click();
  await page.getByText('All 3 nodes are up.').waitFor();
  const rows = page.locator('.sent-append');
  const play = page.locator('.lab-play');
  // Time runs only while an append waits. After the rewind, it would otherwise replay the undone appends.
  const pause = async () => {
    await play.getByText('Pause').click();
    await play.getByText('Play').waitFor();
  };
  const append = async (message) => {
    await page.getByLabel('Message', { exact: true }).fill(message);
    await page.keyboard.press('Enter');
    await rows.filter({ hasText: message }).getByText('0 ms', { exact: true }).waitFor();
    await play.click();
    await rows.filter({ hasText: message }).getByText('Acknowledged').waitFor();
    await pause();
  };
  await pause();
  const slider = page.getByLabel('Simulated time');
  const before = `${Number(await slider.inputValue()) - 1}`;
  for (const message of ['early', 'late']) await append(message);
  await slider.fill(before);
  await append('instead');
  expect(await rows.locator('.sent-message, .sent-seq').allTextContents()).toEqual(['instead', '#1']);

  await play.click();
  await rows.getByRole('button', { name: 'Send again' }).click();
  await rows.first().getByText('A duplicate').waitFor();
  await page.getByLabel('Expected head').fill('7');
  await page.getByLabel('Message', { exact: true }).fill('conflict');
  await page.keyboard.press('Enter');
  await rows.first().getByText('Refused').waitFor();
  expect(await rows.first().getByRole('button').count()).toBe(0);
  await page.getByRole('link', { name: 'Quorum', exact: true }).click();
  await rows.first().waitFor({ state: 'detached' });
});

testInBrowser('at the end of its hour, the lab offers a way on', async () => {
  const { page } = await visit('#lab?nodes=1&at=3599000');
  await page.getByRole('alert').getByRole('link', { name: 'start this cluster again' }).click();
  await page.getByRole('button', { name: 'Pause', exact: true }).first().click();
  expect(Number(await page.getByLabel('Simulated time').inputValue())).toBeLessThan(3_599_000);
});

testInBrowser('a frozen master has one colour everywhere, and a phone shows it beside its successor', async () => {
  const { page } = await visit('#lab?scene=split-brain&step=5');
  await page.locator('.flow').getByText('Frozen').waitFor();
  const places = ['.flow-node[title="node-1"]', '.lane-names [title="node-1"]', 'article[aria-label="node-1"]'];
  for (const place of places) expect(await page.locator(`${place} .mark`).getAttribute('class')).toBe('mark tone-bad');

  await page.setViewportSize({ width: 390, height: 700 });
  for (const leader of ['master, e1', 'master, e2']) await page.locator('.flow-node').getByText(leader).waitFor();
  const sizes = await page
    .locator('.flow-box *')
    .evaluateAll((all) => all.map((text) => Number.parseFloat(getComputedStyle(text).fontSize)));
  expect(Math.min(...sizes)).toBeGreaterThanOrEqual(11);
});

testInBrowser.each([
  ['gap&step=5&without=order', 1.4, { seq: 3, row: 1, text: 'Msg4' }],
  ...beyondCiSample(['figure-8&step=9&without=commit', 1.2, { seq: 1, row: 4, text: 'New' }]),
])('on a projector, scene %s is %d times as large and fits the screen', async (scene, factor, { seq, row, text }) => {
  const { page } = await visit(`#lab?scene=${scene}`);
  await page.getByText(/^Step \d+ of \d+$/).waitFor();
  const parts = ['.lab-caption', '.flow', '.lane-canvas canvas'].map((part) => page.locator(part));
  const fontSize = () => parts[0].evaluate((caption) => Number.parseFloat(getComputedStyle(caption).fontSize));
  const [smallFont, flow, lanes] = [await fontSize(), await parts[1].boundingBox(), await parts[2].boundingBox()];

  await page.setViewportSize({ width: 1920, height: 1080 });
  const isTaller = (height) => document.querySelector('.lane-canvas canvas').clientHeight > height;
  await page.waitForFunction(isTaller, lanes.height * factor);
  const large = await parts[2].boundingBox();
  expect(await fontSize()).toBeGreaterThan(smallFont * factor);
  expect((await parts[1].boundingBox()).height).toBeGreaterThan(flow.height * factor);
  expect((await parts[1].boundingBox()).width).toBeGreaterThan(1920 * 0.9);
  expect(large.y + large.height).toBeGreaterThan(1080 * 0.8);
  expect(large.y + large.height).toBeLessThan(1080);

  const name = await page.locator('.lane-names li').nth(row).boundingBox();
  await page.mouse.move(large.x + (seq - 0.1) * 96 * ((await fontSize()) / 16), name.y + name.height * 0.9);
  await page.locator('.inspector-message').getByText(text, { exact: true }).waitFor();
  expect(await page.locator('.inspector-place b').textContent()).toBe(`#${seq}`);
});

testInBrowser('what is cut by mouse and appended can be recorded, and a link repeats it', async () => {
  const { page, complaints } = await visit('#lab?nodes=3&leaders=master&seed=5');
  await page.getByText('Accepts appends').waitFor();
  await page.getByRole('button', { name: 'Record' }).click();
  await page.getByRole('button', { name: 'Break things' }).click();
  await page.locator('.lab-map svg').scrollIntoViewIfNeeded();
  const map = await page.locator('.lab-map svg').boundingBox();
  if (map === null) throw new Error('there is no map');
  // From the top to the bottom, right of the broker: secondary-1 is there.
  await page.mouse.move(map.x + map.width * 0.7, map.y + 4);
  await page.mouse.down();
  await page.mouse.move(map.x + map.width * 0.7, map.y + map.height - 4, { steps: 4 });
  await page.mouse.up();
  await page.getByRole('button', { name: 'Cut: secondary-1', pressed: true }).waitFor();
  await page.getByLabel('Message', { exact: true }).fill('recorded');
  await page.getByRole('button', { name: 'Append', exact: true }).click();
  const sent = page.getByRole('list', { name: 'Appends from this page' });
  await sent.getByText('Holds it: secondary-2').or(sent.getByText('Acknowledged')).first().waitFor();
  await page.getByRole('button', { name: 'Make the link' }).click();
  const link = await page.getByLabel('Link to what was recorded').inputValue();

  const again = await visit(link.slice(origin.length + 1));
  await again.page.getByRole('application').press('End');
  await again.page.getByRole('region', { name: 'Entries' }).getByText('recorded', { exact: true }).waitFor();

  await page.getByRole('application').press('End');
  await page.locator('.inspector-place').waitFor();
  await page.locator('.lab-broker').getByRole('button', { name: 'Stop', exact: true }).click();
  await page.getByText('RabbitMQ down').waitFor();
  expect(await page.locator('.flow-wires :not(.flow-wire-down)').count()).toBe(0);
  await page.getByRole('button', { name: 'New cluster' }).click();
  for (const former of ['.lab-link', '.inspector-place', '.sent-append'])
    await page.locator(former).waitFor({ state: 'detached' });
  expect([...complaints, ...again.complaints]).toEqual([]);
});

testInBrowser('on a phone, caption and diagram share the screen, and the keyboard drops a message', async () => {
  const { page, complaints } = await visit('#lab?scene=w&step=3');
  await page.setViewportSize({ width: 390, height: 700 });
  await page.getByText('Step 3 of 6', { exact: true }).waitFor();
  const bottom = await page.locator('.flow').evaluate((diagram) => diagram.getBoundingClientRect().bottom);
  expect(bottom).toBeLessThan(700);
  await page.getByRole('button', { name: 'Inspect a message' }).press('Enter');
  await page.getByText(/^This is .* on its way/).waitFor();
  await page.keyboard.press('Tab');
  await page.keyboard.press('Enter');
  await page.getByText(/You drop .* on its way/).waitFor();
  expect(await page.getByRole('link', { name: 'Live cluster' }).count()).toBe(0);
  expect(complaints).toEqual([]);
});

testInBrowser('the lab is accessible in both themes, and fits a small screen', async () => {
  const { page } = await visit('#lab?scene=blocking');
  await page.setViewportSize({ width: 320, height: 900 });
  await page.getByRole('button', { name: 'Break things' }).click();
  await page.getByText('Step 1 of 4', { exact: true }).waitFor();
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(320);
  await page.evaluate(AXE);
  for (const colorScheme of ['light', 'dark'] as const) {
    await page.emulateMedia({ colorScheme });
    const { violations } = (await page.evaluate('axe.run()')) as AxeResults;
    expect(violations.map(({ id, nodes }) => `${id}: ${nodes.map(({ html }) => html).join(' ')}`)).toEqual([]);
  }
});
