/**
 * Renders the plain HTML pages of a node, such as the explanations at `/problems`, and provides a template
 * tag that escapes values. These pages load no script or font, and their only style sheet is inline. They
 * therefore work offline and under a strict Content-Security-Policy.
 */

import { createHash } from 'node:crypto';
import type { Context } from 'koa';
import { JSON_CONTENT_TYPE, respondWithText } from '../text-response';

/** Text that is HTML already, and is not escaped again. */
export class Html {
  constructor(readonly text: string) {}
}

type Part = string | number | Html | readonly Html[];

/** A template tag that escapes the interpolated values, unless they are `Html`. */
export function html(texts: TemplateStringsArray, ...parts: readonly Part[]): Html {
  return new Html(texts.map((text, at) => (at === 0 ? text : textOf(parts[at - 1] ?? '') + text)).join(''));
}

function textOf(part: Part): string {
  if (part instanceof Html) return part.text;
  if (typeof part === 'object') return part.map(({ text }) => text).join('\n');
  return String(part).replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
}

const STYLE = `:root{color-scheme:light dark;font:1rem/1.5 system-ui,sans-serif}
body{max-width:52rem;margin:2rem auto;padding:0 1rem}
h1{font-size:1.6rem}h2{font-size:1.2rem;margin-top:2rem}
code,pre{font-family:ui-monospace,monospace;font-size:.9em}
pre{overflow-x:auto;padding:.75rem;background:#8881;border-radius:.3rem}
table{border-collapse:collapse;width:100%}
th,td{text-align:left;vertical-align:top;padding:.3rem .8rem .3rem 0;border-bottom:1px solid #8884}
summary{cursor:pointer;padding:.3rem 0}details{border-bottom:1px solid #8884}details>*:not(summary){margin-left:1rem}`;

/**
 * The policy allows the inline style sheet by its hash. It forbids loading anything, sending forms and
 * framing.
 */
const PAGE_POLICY = [
  "default-src 'none'",
  `style-src 'sha256-${createHash('sha256').update(STYLE).digest('base64')}'`,
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ');

/** Returns whether the client prefers HTML to JSON, as a browser does. */
export function prefersHtml(ctx: Context): boolean {
  return ctx.headers.accept !== undefined && ctx.accepts('json', 'html') === 'html';
}

/** Answers with a complete HTML page that has `title` as its heading, followed by `body`. */
export function sendPage(ctx: Context, title: string, body: Html): void {
  const page = html`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>${title}</title>
<style>${new Html(STYLE)}</style>
</head>
<body>
<h1>${title}</h1>
${body}
</body>
</html>
`;
  const headers = [
    'Content-Type',
    'text/html; charset=utf-8',
    'Content-Security-Policy',
    PAGE_POLICY,
    'Vary',
    'Accept',
  ];
  respondWithText(ctx, { status: 200, headers, text: page.text });
}

/**
 * Answers with a value as JSON. It sets `Vary: Accept`, for routes at which a browser would get a page
 * instead.
 */
export function sendJson(ctx: Context, value: unknown): void {
  const headers = ['Content-Type', JSON_CONTENT_TYPE, 'Vary', 'Accept'];
  respondWithText(ctx, { status: 200, headers, text: JSON.stringify(value) });
}
