/**
 * Serves `GET /docs` and the files that it loads: Swagger UI, and the script that starts it
 * (packages/console/api-docs). The build puts these files into dist/api-docs. Each file is read on its first
 * request, and then cached. Like the console's files, they hold no data and need no token.
 */
import { join } from 'node:path';
import type { Context } from 'koa';
import { nullIfMissing } from '#process/system-error';
import { packageFolderOf } from '#process/version';
import { respondWithText } from '../text-response';
import { POLICY, readStatic, type StaticFile, send } from './console-files';
import { html } from './html';

const BUILT = join(packageFolderOf(__dirname), 'api-docs');
const STYLES = ['swagger-ui.css', 'api-docs.css'];
const SCRIPTS = ['swagger-ui-bundle.js', 'api-docs.js'];

const files = new Map<string, Promise<StaticFile | null>>();

/** Answers with the page. Its links are relative, because a proxy may serve the node below a path. */
export function sendApiDocs(ctx: Context): void {
  const root = ctx.path.endsWith('/') ? '..' : '.';
  const { text } = html`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>replicated-log: HTTP API</title>
<link rel="icon" href="data:,">
${STYLES.map((name) => html`<link rel="stylesheet" href="${root}/assets/${name}">`)}
${SCRIPTS.map((name) => html`<script defer src="${root}/assets/${name}"></script>`)}
</head>
<body>
<main id="swagger-ui"></main>
<noscript>This page needs JavaScript. It shows <a href="${root}/openapi.json">openapi.json</a>.</noscript>
</body>
</html>
`;
  const headers = ['Content-Type', 'text/html; charset=utf-8', 'Content-Security-Policy', POLICY];
  respondWithText(ctx, { status: 200, headers, text });
}

/**
 * Answers with the asset `name`. Returns false without answering if the page has no such asset, or it is not
 * built.
 */
export async function sendApiDocsAsset(ctx: Context, name: string): Promise<boolean> {
  if (!STYLES.includes(name) && !SCRIPTS.includes(name)) return false;
  const reading = files.get(name) ?? readStatic(join(BUILT, name)).catch(nullIfMissing);
  files.set(name, reading);
  let file: StaticFile | null = null;
  try {
    file = await reading;
  } finally {
    // A missing file or a failed read is not cached, so that the next request tries again.
    if (file === null) files.delete(name);
  }
  // The file names stay the same across releases, so browsers must revalidate their cached copies.
  if (file !== null) send(ctx, file, 'no-cache');
  return file !== null;
}
