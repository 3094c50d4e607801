/**
 * The pictures of the console: starts clusters as `npm start` does, and photographs
 * what their nodes serve while entries are appended and nodes come and go.
 */
import { join } from 'node:path';
import type { BrowserContextOptions, Locator, Page } from 'playwright-core';
import { RlogClient } from '#client/client';
import { ROOT } from '../build';
import { Camera, clipOf } from '../pictures/camera';
import { underLoad } from '../pictures/load';
import { pidOf, removeVolume, startCluster, untilAllVote } from './cluster';
import { type Place, type Running, run } from './terminal';

const file = (name: string) => join(ROOT, 'docs', 'images', `${name}.png`);

const [MASTER, SECONDARY_1, SECONDARY_2] = [8000, 8001, 8002].map((port) => `http://localhost:${port}`) as [
  string,
  string,
  string,
];
const WIDE = { width: 1240, height: 900 };
const LIGHT: BrowserContextOptions = { viewport: WIDE, colorScheme: 'light' };
const DARK: BrowserContextOptions = { ...LIGHT, colorScheme: 'dark' };

/** @param home an empty folder. There are no transcripts. */
export async function consolePictures(home: string): Promise<Record<string, string>> {
  const camera = await Camera.open(home);
  try {
    await withCluster(join(home, 'one'), '', async () => {
      const page = await camera.visit(MASTER, LIGHT);
      await page.getByText('Accepts appends').waitFor();
      await rejoin(camera);
      await healthy(camera, page);
      await messages(camera, page);
      await waiting(camera, page);
      await readOnly(camera, page);
    });
    await withCluster(join(home, 'equal'), '--equal', (cluster) => takeover(camera, cluster));
  } finally {
    await camera.close();
  }
  return {};
}

async function withCluster(data: string, options: string, use: (cluster: Running) => Promise<void>): Promise<void> {
  const command = `node tools/run.js tools/start.ts --data ${data} ${options}`;
  const cluster = await startCluster(PLACE, command);
  try {
    await untilAllVote();
    await use(cluster);
  } finally {
    await cluster.stop();
    await removeVolume(PLACE, cluster);
  }
}

const PLACE: Place = { cwd: ROOT, shown: String };

const cardOf = (page: Page, node: string): Locator => page.getByRole('article', { name: node, exact: true });
const panelOf = (page: Page, title: string): Locator => page.getByRole('region', { name: title, exact: true });

/** Presses a button of a node without moving the pointer or the focus into the picture. */
function press(page: Page, node: string, button: 'Stop' | 'Start'): Promise<void> {
  return page
    .locator('.area-disturb')
    .getByRole('group', { name: node })
    .getByRole('button', { name: button })
    .dispatchEvent('click');
}

/** secondary-2 is stopped, appends go on, it comes back and catches up. */
async function rejoin(camera: Camera): Promise<void> {
  // Fewer pixels are taken faster, and more of them a second.
  const page = await camera.visit(MASTER, { ...LIGHT, deviceScaleFactor: 1 });
  await page.getByText('Accepts appends').waitFor();
  const card = cardOf(page, 'secondary-2');
  const clip = await clipOf(page, [page.locator('header.top'), panelOf(page, 'Entries')]);
  const act = async () => {
    await page.waitForTimeout(2000);
    await press(page, 'secondary-2', 'Stop');
    await card.getByText('Stopped').waitFor();
    await page.waitForTimeout(3000);
    await card.getByText(/^[1-9]\d* batches/).waitFor();
    await page.waitForTimeout(1500);
    await press(page, 'secondary-2', 'Start');
    await card.getByText('Healthy').waitFor();
    await page.waitForTimeout(2000);
  };
  await underLoad([MASTER], { perSecond: 2, concerns: ['majority'] }, async () => {
    await page.waitForTimeout(3000);
    await camera.film(page, clip, file('rejoin'), act);
  });
  await page.close();
}

/** Long enough for the curves of the last minute. */
const LOADED_MS = 45_000;

async function healthy(camera: Camera, page: Page): Promise<void> {
  await underLoad([MASTER], { perSecond: 8, concerns: [1, 'majority', 'all'] }, async () => {
    await page.waitForTimeout(LOADED_MS);
    await camera.take(page, await clipOf(page, [page.locator('body')]), file('console'));
    await openView(page, 'Cluster');
    await panelOf(page, 'Last minutes').locator('canvas').last().waitFor();
    await camera.take(page, await clipOf(page, [page.locator('body')]), file('console-cluster'));
  });
}

function openView(page: Page, name: string): Promise<void> {
  return page.getByRole('link', { name, exact: true }).click();
}

async function messages(camera: Camera, page: Page): Promise<void> {
  for (let order = 1031; order <= 1040; order++)
    for (const type of ['OrderPlaced', 'OrderPaid', 'OrderShipped']) {
      const message = JSON.stringify({ order, total: 19.5 * ((order % 7) + 1), currency: 'EUR' });
      const body = JSON.stringify({ stream: `order-${order}`, type, message, headers: { source: 'shop' } });
      const response = await fetch(`${MASTER}/messages`, {
        method: 'POST',
        headers: { 'Content-Type': 'application/json' },
        body,
      });
      if (!response.ok) throw new Error(`append failed: ${await response.text()}`);
    }
  await openView(page, 'Messages');
  await page.getByRole('row', { name: 'order-1040 2 OrderPaid' }).getByRole('link').first().click();
  await page.locator('.history').waitFor();
  await camera.take(page, { x: 0, y: 0, width: WIDE.width, height: 740 }, file('console-messages'));
  await streams(camera, page);
  await openView(page, 'Overview');
}

/** One consumer runs, and another has stopped before the last orders. */
async function streams(camera: Camera, page: Page): Promise<void> {
  const log = new RlogClient({ urls: [MASTER] });
  const mailer = log.consume('mailer', { types: ['OrderPlaced'] }, () => undefined);
  await mailer.caughtUp();
  await mailer.stop();
  for (const order of [1041, 1042])
    await log.append(JSON.stringify({ order }), { stream: `order-${order}`, type: 'OrderPlaced' });
  const billing = log.consume('billing', { prefix: 'order-' }, () => undefined);
  try {
    await billing.caughtUp();
    await openView(page, 'Streams');
    await page.getByRole('row', { name: /^billing.* 0 yes none$/ }).waitFor();
    await camera.take(page, { x: 0, y: 0, width: WIDE.width, height: 520 }, file('console-streams'));
  } finally {
    await billing.stop();
  }
}

async function append(page: Page, message: string, w: string): Promise<void> {
  await page.getByLabel('Message', { exact: true }).fill(message);
  await page.getByLabel('Write concern').selectOption(w);
  await page.getByRole('button', { name: 'Append' }).click();
}

async function waiting(camera: Camera, page: Page): Promise<void> {
  await append(page, 'order 1041 is paid', '2');
  await page.getByText('Acknowledged').waitFor();
  await press(page, 'secondary-2', 'Stop');
  await cardOf(page, 'secondary-2').getByText('Stopped').waitFor();
  await append(page, 'order 1042 is paid', '3');
  await panelOf(page, 'Append').getByText('Waits for secondary-2').waitFor();
  await panelOf(page, 'Blocked and refused').getByRole('cell', { name: 'secondary-2' }).waitFor();
  await cardOf(page, 'secondary-2')
    .getByText(/^[1-9]\d* batch/)
    .waitFor();
  const clip = await clipOf(page, [panelOf(page, 'Append'), panelOf(page, 'Blocked and refused')]);
  await camera.take(page, clip, file('console-waiting'));
}

async function readOnly(camera: Camera, page: Page): Promise<void> {
  await press(page, 'secondary-1', 'Stop');
  await cardOf(page, 'secondary-1').getByText('Stopped').waitFor();
  await append(page, 'order 1043 is paid', '1');
  await panelOf(page, 'Append').getByText('Refused').waitFor();
  const clip = await clipOf(page, [page.locator('header.top'), panelOf(page, 'Append')]);
  await camera.take(page, clip, file('console-read-only'));
}

async function takeover(camera: Camera, cluster: Running): Promise<void> {
  const page = await camera.visit(SECONDARY_1, DARK);
  await underLoad([SECONDARY_1, SECONDARY_2], { perSecond: 2, concerns: ['majority'] }, async () => {
    await page.waitForTimeout(5000);
    await run(PLACE, `kill -9 ${pidOf(cluster, 'master')}`);
    await page.getByText('Accepts appends, degraded').waitFor();
    await page.waitForTimeout(3000);
    const clip = await clipOf(page, [page.locator('header.top'), panelOf(page, 'Entries')]);
    await camera.take(page, clip, file('console-takeover'));
  });
}
