/**
 * Builds the console into dist/console: one page, and assets whose names contain a hash of their content.
 * `npm run build` runs Vite with this file (tools/build-console.ts).
 *
 * The page's content security policy allows no inline script or style. So nothing is inlined, except in the
 * single-file lab (tools/lab-file-plugin.mts).
 */
import type { UserConfig } from 'vite';
import { codeTour } from '../../tools/code-tour-plugin.mjs';
import { labFile } from '../../tools/lab-file-plugin.mjs';

/** The oldest browser versions that support `light-dark()`, with which the page's colours are defined. */
const BROWSERS = ['chrome123', 'firefox120', 'safari17.5'];

const config: UserConfig = {
  root: 'packages/console/page',
  // Asset URLs are relative, because a reverse proxy may serve a node below a path.
  base: './',
  // Vite reads paths as URLs, and so misreads a path with `#`, `?` or `%`. For such a checkout,
  // tools/build-console.ts gives Vite a symlink with a plain name. Vite must not resolve that symlink.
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
    // On a slow machine, the bundler would warn about the time that the plugins take.
    rolldownOptions: { checks: { pluginTimings: false } },
  },
};

export default config;
