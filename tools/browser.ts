/** Finds a Chromium on this machine, and starts it without a window. Debian's package will do; so will Chrome. */
import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import { type Browser, chromium } from 'playwright-core';

/** The headless shell comes first, because it builds no browser window and so needs far less CPU. */
const NAMES = ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome', 'google-chrome-stable'];

export const NO_BROWSER = 'there is no Chromium here: apt-get install chromium, or CHROMIUM_PATH';

/** Path of the program that CHROMIUM_PATH names, or of the first one that PATH has; null: there is none. */
export function findBrowser(): string | null {
  const { CHROMIUM, CHROMIUM_PATH = CHROMIUM, PATH = '' } = process.env;
  const places = NAMES.flatMap((name) => PATH.split(delimiter).map((folder) => join(folder, name)));
  const all = CHROMIUM_PATH === undefined ? places : [CHROMIUM_PATH, ...places];
  return all.find((place) => isProgram(place)) ?? null;
}

/**
 * The caller closes it. Rejects when there is none.
 * @param env more than this process has in its environment
 * @param cachesPages enables the back/forward cache, which users have and Playwright turns off. A restored
 *   page fires no `load` event, so `goBack` and `goForward` then need `waitUntil: 'commit'`.
 */
export async function launchBrowser(
  env: Readonly<Record<string, string>> = {},
  { cachesPages = false }: { readonly cachesPages?: boolean } = {},
): Promise<Browser> {
  const path = findBrowser();
  if (path === null) throw new Error(NO_BROWSER);
  // Its sandbox needs rights that containers, and root, do not have. Only pages of ours are opened.
  // Without a GPU, it would emulate one on the CPU.
  const args = ['--no-sandbox', '--disable-gpu'];
  // The headless shell, unlike Chromium, has that cache only on request.
  if (cachesPages) args.push('--enable-bfcache');
  const ignoreDefaultArgs = cachesPages ? ['--disable-back-forward-cache'] : [];
  return chromium.launch({ executablePath: path, args, ignoreDefaultArgs, env: { ...process.env, ...env } });
}

function isProgram(place: string): boolean {
  try {
    accessSync(place, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
