/** The pictures of the lab, taken from the file that `rlog lab --out` writes: a still, and a film of one scene. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { BrowserContextOptions, Page } from 'playwright-core';
import { ROOT } from '../build';
import { Camera, type Clip, clipOf } from '../pictures/camera';
import { run } from './terminal';

const VIEW: BrowserContextOptions = { viewport: { width: 1240, height: 900 }, colorScheme: 'light' };
/** A film shows the end of each step for this long, so that its caption can be read. */
const READING_MS = 2_000;

const file = (name: string): string => join(ROOT, 'docs', 'images', `${name}.png`);

/** @param home an empty folder. There are no transcripts. */
export async function labPictures(home: string): Promise<Record<string, string>> {
  const lab = join(home, 'lab.html');
  await run({ cwd: ROOT, shown: String }, `npm run -s lab -- --out ${lab}`);
  const camera = await Camera.open(home);
  try {
    await still(camera, pathToFileURL(lab).href);
    await film(camera, pathToFileURL(lab).href);
  } finally {
    await camera.close();
  }
  return {};
}

function downToEntries(page: Page, top: string): Promise<Clip> {
  return clipOf(page, [page.locator(top), page.getByRole('region', { name: 'Entries', exact: true })]);
}

async function still(camera: Camera, url: string): Promise<void> {
  const page = await camera.visit(`${url}#lab?scene=figure-8&step=6`, VIEW);
  await page.getByText('Step 6 of 10', { exact: true }).waitFor();
  await camera.take(page, await downToEntries(page, 'header.top'), file('lab'));
}

async function film(camera: Camera, url: string): Promise<void> {
  // Fewer pixels are taken faster, and more of them a second.
  const page = await camera.visit(`${url}#lab?scene=self-check`, { ...VIEW, deviceScaleFactor: 1 });
  const steps = Number((await page.getByText(/^Step 1 of \d+$/).textContent())?.split(' ').at(-1));
  await camera.film(page, await downToEntries(page, 'header.top'), file('lab-in-motion'), async () => {
    for (let step = 2; step <= steps; step += 1) {
      await page.getByRole('button', { name: 'Next' }).dispatchEvent('click');
      await page.getByText(`Step ${step} of ${steps}`, { exact: true }).waitFor();
      await page.getByRole('button', { name: 'Play', exact: true }).waitFor();
      await page.waitForTimeout(READING_MS);
    }
  });
}
