/**
 * Builds the console to dist/console: one page and its assets, whose names have a hash of their
 * content. The page runs under a policy that allows no inline script or style, so nothing is
 * inlined, except in the lab's own file. `npm run build` calls it (tools/build-console.ts).
 */
import type { UserConfig } from 'vite';
import { codeTour } from '../../tools/code-tour-plugin.mjs';
import { labFile } from '../../tools/lab-file-plugin.mjs';

/** The first with light-dark(), which the colours are made of. */
const BROWSERS = ['chrome123', 'firefox120', 'safari17.5'];

const config: UserConfig = {
  root: 'packages/console/page',
  // A reverse proxy may serve a node below a path.
  base: './',
  // The checkout may be reached through a link (tools/build-console.ts).
  resolve: { preserveSymlinks: true },
  plugins: [codeTour, labFile(BROWSERS)],
  oxc: { jsx: { runtime: 'automatic', importSource: 'preact' } },
  worker: { format: 'es' },
  build: {
    outDir: '../../../dist/console',
    emptyOutDir: true,
    target: 'es2022',
    cssTarget: BROWSERS,
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    // On a slow machine it would warn of the time that its own plugins take.
    rolldownOptions: { checks: { pluginTimings: false } },
  },
};

export default config;
