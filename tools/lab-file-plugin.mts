/**
 * A Vite plugin that adds lab.html to the console's build: the lab with its worker, styles and code tour in
 * one file, which `rlog lab --out` copies. Nodes do not serve it. esbuild bundles it, because the console's
 * own bundles are modules that load each other, and a page from file:// can load none.
 */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { build, type Plugin as EsbuildPlugin } from 'esbuild';
import type { Plugin } from 'vite';
import { codeTourHtml } from './code-tour-plugin.mjs';

/** Vite runs in the root of the checkout. */
const LAB = 'packages/console/lab';
const CONSOLE_PAGE = 'packages/console/page/index.html';

interface Bundle {
  readonly script: string;
  readonly style: string;
  /** Folders of the npm packages in it. */
  readonly packages: readonly string[];
}

/** @param browsers as esbuild names them */
export function labFile(browsers: readonly string[]): Plugin {
  return {
    name: 'lab-file',
    async generateBundle() {
      const worker = await bundle(`${LAB}/worker.ts`, browsers, {});
      // The code tour is in the page itself, so its URL is empty.
      const page = await bundle(`${LAB}/file/main.tsx`, browsers, { 'lab-worker': worker.script, 'code-tour': '' });
      const source = htmlOf(page, licencesOf([...worker.packages, ...page.packages]));
      this.emitFile({ type: 'asset', fileName: 'lab.html', source });
    },
  };
}

/** @param texts the default exports of the modules `virtual:NAME` */
async function bundle(entry: string, browsers: readonly string[], texts: Record<string, string>): Promise<Bundle> {
  const virtual: EsbuildPlugin = {
    name: 'virtual',
    setup({ onResolve, onLoad }) {
      onResolve({ filter: /^virtual:/ }, ({ path }) => ({ path: path.replace('virtual:', ''), namespace: 'virtual' }));
      onLoad({ filter: /./, namespace: 'virtual' }, ({ path }) => ({ contents: texts[path] ?? '', loader: 'text' }));
    },
  };
  const { outputFiles, metafile } = await build({
    entryPoints: [entry],
    bundle: true,
    format: 'iife',
    banner: { js: '"use strict";' },
    target: ['es2022', ...browsers],
    minify: true,
    plugins: [virtual],
    outdir: 'unwritten',
    write: false,
    metafile: true,
  });
  const textOf = (extension: string): string => outputFiles.find(({ path }) => path.endsWith(extension))?.text ?? '';
  const packages = Object.keys(metafile.inputs).flatMap(
    (input) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(input)?.[0] ?? [],
  );
  return { script: textOf('.js'), style: textOf('.css'), packages };
}

/** The file is passed on alone, so it carries the licences of what is in it. */
function licencesOf(packages: readonly string[]): string {
  const licences = ['.', ...new Set(packages)].map((folder) => {
    const { name, license } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as Record<string, string>;
    const file = join(folder, 'LICENSE');
    return `${name} (${license})\n\n${existsSync(file) ? readFileSync(file, 'utf8') : ''}`;
  });
  return licences.join('\n\n');
}

function htmlOf({ script, style }: Bundle, licences: string): string {
  // esbuild escapes "</script". After "<!--", the parser could miss the end of the element.
  if (script.includes('<!--')) throw new Error('the script of lab.html must not contain "<!--"');
  const hashOf = (text: string): string => `'sha256-${createHash('sha256').update(text).digest('base64')}'`;
  // No directive allows the network.
  const policy = `default-src 'none'; script-src ${hashOf(script)}; style-src ${hashOf(style)}; worker-src blob:; img-src data:; base-uri 'none'; form-action 'none'`;
  return `<!doctype html>
<html lang="en" data-lab-only>
<head>
<meta charset="utf-8">
<meta name="generator" content="rlog lab">
<meta http-equiv="Content-Security-Policy" content="${policy}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>replicated-log</title>
${/<link rel="icon"[^>]*>/.exec(readFileSync(CONSOLE_PAGE, 'utf8'))?.[0] ?? ''}
<style>${style}</style>
</head>
<body>
<div id="console"><p class="empty first">The lab needs JavaScript. A site that embeds or serves it must allow its inline script and its worker.</p></div>
<article class="code-tour">
<a class="code-tour-back" href="#lab">Back to the lab</a>
${codeTourHtml()}
</article>
<script>${script}</script>
<!--
${licences.replaceAll('--', '- -')}
-->
</body>
</html>
`;
}
