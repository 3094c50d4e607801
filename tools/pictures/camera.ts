/** Takes pictures and films of pages. Both are PNG, which every page and every viewer shows. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, BrowserContextOptions, Locator, Page } from 'playwright-core';
import { launchBrowser } from '../browser';
import { packPng, type Screenshot } from './png';

/** Sharp on screens with small pixels, too. */
const SHARPNESS = 2;
/** Between two pictures of a film, in ms, where the machine is fast enough. */
const FRAME_MS = 100;
/** A film must load quickly in a page of text. The lab's film has about 610 kB at the full frame rate. */
const BYTES_MAX = 750_000;
/** Debian's `fonts-inter`. Where it is missing the system's own font is taken. */
const FONT = 'Inter';

/** A part of a page, in its own pixels. */
export interface Clip {
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly height: number;
}

export class Camera {
  private constructor(private readonly browser: Browser) {}

  /** @param home a folder for what the browser has to read */
  static async open(home: string): Promise<Camera> {
    return new Camera(await launchBrowser({ FONTCONFIG_FILE: writeFontSettings(home) }));
  }

  close(): Promise<void> {
    return this.browser.close();
  }

  async visit(url: string, options: BrowserContextOptions): Promise<Page> {
    // Between two states of the page nothing moves: a film of that would be ten times as large.
    const common = { deviceScaleFactor: SHARPNESS, reducedMotion: 'reduce' } as const;
    const context = await this.browser.newContext({ ...common, ...options });
    const page = await context.newPage();
    await page.goto(url);
    return page;
  }

  /** @param file where the picture is written */
  async take(page: Page, clip: Clip, file: string): Promise<void> {
    write(file, [{ png: await page.screenshot({ clip, fullPage: true }), atMs: 0 }]);
  }

  /** Films while `action` is going on. */
  async film(page: Page, clip: Clip, file: string, action: () => Promise<void>): Promise<void> {
    const shots: Screenshot[] = [];
    let isOver = false;
    const acted = action().finally(() => {
      isOver = true;
    });
    // What it rejects with is thrown below; until then it must not end the process.
    acted.catch(() => undefined);
    while (!isOver) {
      const atMs = performance.now();
      shots.push({ png: await page.screenshot({ clip }), atMs });
      await page.waitForTimeout(Math.max(0, FRAME_MS - (performance.now() - atMs)));
    }
    await acted;
    write(file, shots);
  }
}

/** Around in the page, in its own pixels, which the page has when it is not scrolled. */
const MARGIN = 8;

/** The smallest part of a page that has all of these in it, from edge to edge. */
export async function clipOf(page: Page, parts: readonly Locator[]): Promise<Clip> {
  await page.evaluate('scrollTo(0, 0)');
  const boxes = (await Promise.all(parts.map((part) => part.boundingBox()))).filter((box) => box !== null);
  const width = page.viewportSize()?.width ?? 0;
  const top = Math.max(0, Math.min(...boxes.map(({ y }) => y)) - MARGIN);
  const bottom = Math.max(...boxes.map(({ y, height }) => y + height)) + MARGIN;
  return { x: 0, y: Math.floor(top), width, height: Math.ceil(bottom - top) };
}

function write(file: string, screenshots: readonly Screenshot[]): void {
  const content = packPng(screenshots);
  if (content.length > BYTES_MAX) throw new Error(`${file} would have ${content.length} bytes, more than ${BYTES_MAX}`);
  writeFileSync(file, content);
  process.stderr.write(`${file}: ${Math.round(content.length / 1000)} kB\n`);
}

/**
 * Gives a browser without a desktop the font that a desktop would name for its own words. A bare Debian has a
 * single one, which is much wider.
 * @returns the file that FONTCONFIG_FILE has to name
 */
function writeFontSettings(folder: string): string {
  const file = join(folder, 'fonts.conf');
  const rules = ['system-ui', 'sans', 'sans-serif'].map(
    (name) => `<match target="pattern">
  <test name="family"><string>${name}</string></test>
  <edit name="family" mode="prepend" binding="strong"><string>${FONT}</string></edit>
</match>`,
  );
  writeFileSync(
    file,
    `<?xml version="1.0"?>
<!DOCTYPE fontconfig SYSTEM "fonts.dtd">
<fontconfig>
<include>/etc/fonts/fonts.conf</include>
${rules.join('\n')}
</fontconfig>
`,
  );
  return file;
}
