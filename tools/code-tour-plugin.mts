/**
 * A Vite plugin that renders the code tour as an asset of the console, so that the lab's links to it work
 * offline and match the running release. Importing `virtual:code-tour` gives the page's URL.
 */
import { existsSync, readFileSync } from 'node:fs';
import { Marked } from 'marked';
import type { Plugin } from 'vite';

const MODULE = 'virtual:code-tour';
/** Vite runs in the root of the checkout. */
const SOURCE = 'docs/code-tour.md';

const STYLE = `:root { color-scheme: light dark; font: 1rem/1.5 system-ui, sans-serif }
body { max-width: 58rem; margin: 2rem auto; padding: 0 1rem; overflow-wrap: anywhere }
code { font: 0.85em ui-monospace, monospace }
pre { overflow-x: auto; padding: 0.75rem; border-radius: 0.3rem; background: #8882 }
th, td { padding: 0.2rem 0.8rem 0.2rem 0; text-align: left; vertical-align: top }
`;

const markdown = new Marked({
  renderer: {
    heading: ({ text, depth }) => `<h${depth} id="${text.toLowerCase().replaceAll(' ', '-')}">${text}</h${depth}>\n`,
    // Nodes serve neither sources nor other pages, so only links within the page remain links.
    link({ href, tokens }) {
      return href.startsWith('#') ? false : this.parser.parseInline(tokens);
    },
  },
});

/** The tour without a page around it. Each section's heading has an id. */
export function codeTourHtml(): string {
  // A copy of the sources without the manual must still build.
  const text = existsSync(SOURCE) ? readFileSync(SOURCE, 'utf8') : '# Code tour\n\nIt was missing from this build.';
  return `${markdown.parse(text, { async: false })}
<p>This page is <code>${SOURCE}</code> of the project, where its paths are links.</p>`;
}

export const codeTour: Plugin = {
  name: 'code-tour',
  resolveId: (id) => (id === MODULE ? `\0${MODULE}` : null),
  load(id) {
    if (id !== `\0${MODULE}`) return null;
    // The console's policy allows no inline style.
    const style = this.getFileName(this.emitFile({ type: 'asset', name: 'code-tour.css', source: STYLE }));
    const source = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>replicated-log: code tour</title>
<link rel="icon" href="data:,">
<link rel="stylesheet" href="../${style}">
<main>
${codeTourHtml()}
</main>
</html>
`;
    const page = this.getFileName(this.emitFile({ type: 'asset', name: 'code-tour.html', source }));
    return `export default ${JSON.stringify(page)};`;
  },
};
