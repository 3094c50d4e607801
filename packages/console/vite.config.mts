/**
 * Builds the console to dist/console: one page and its assets, whose names have a hash of their
 * content. The page runs under a policy that allows no inline script or style, so nothing is
 * inlined. `npm run build` calls it (tools/build-console.ts).
 */
import type { UserConfig } from 'vite';
import { codeTour } from '../../tools/code-tour-plugin.mjs';

const config: UserConfig = {
  root: 'packages/console/page',
  // A reverse proxy may serve a node below a path.
  base: './',
  // The checkout may be reached through a link (tools/build-console.ts).
  resolve: { preserveSymlinks: true },
  plugins: [codeTour],
  oxc: { jsx: { runtime: 'automatic', importSource: 'preact' } },
  worker: { format: 'es' },
  build: {
    outDir: '../../../dist/console',
    emptyOutDir: true,
    target: 'es2022',
    // With light-dark(), which the colours are made of.
    cssTarget: ['chrome123', 'firefox120', 'safari17.5'],
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    // On a slow machine it would warn of the time that its own plugins take.
    rolldownOptions: { checks: { pluginTimings: false } },
  },
};

export default config;
