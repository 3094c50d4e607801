/** Chromium for tests of pages, which are skipped where there is none. */
import { findBrowser, launchBrowser, NO_BROWSER } from '#tools/browser';

export { launchBrowser };

const isHere = findBrowser() !== null;
if (!isHere) {
  // As REQUIRE_DOCKER=1 does for Docker: what CI has installed must not be missed in silence.
  if (process.env.REQUIRE_BROWSER === '1') throw new Error(`REQUIRE_BROWSER=1, but ${NO_BROWSER}`);
  process.stderr.write(`Tests in a browser are skipped: ${NO_BROWSER}\n`);
}

/** `test`, or `test.skip` where there is no browser; the reason is on stderr. */
export const testInBrowser = isHere ? test : test.skip;
