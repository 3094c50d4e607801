/**
 * Serves the built console (dist/console): its page at `GET /` for a browser, and the page's assets at
 * `GET /assets/<name>`. The files are read and compressed on the first request, and then kept in memory. If
 * the build has no console, index-route.ts answers `GET /` with a page of links.
 *
 * The files need no token, because a browser cannot send one with its first request. That is safe, since they
 * are the same for everybody and hold no data. The name of an asset includes a hash of its content, so
 * browsers may cache assets as immutable.
 */
import { createHash } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { extname, join } from 'node:path';
import { promisify } from 'node:util';
import { brotliCompress, constants, gzip } from 'node:zlib';
import type Router from '@koa/router';
import type { Context } from 'koa';
import { nullIfMissing } from '#process/system-error';
import { packageFolderOf } from '#process/version';
import { PROBLEM_KINDS, sendProblem } from '../problem';
import { prefersHtml } from './html';

/** The folder of the built console in dist. It does not exist if the node runs from its sources. */
const BUILT = join(packageFolderOf(__dirname), 'console');

/**
 * The Content-Security-Policy of the console and of `/docs`, which load nothing from other origins. Assets
 * carry the policy too, because a web worker obeys the policy of its own script and not that of the page.
 */
export const POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "worker-src 'self'",
  "style-src 'self'",
  "connect-src 'self'",
  "img-src 'self' data:",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ');

const MEDIA_TYPES: Readonly<Record<string, string>> = {
  '.css': 'text/css; charset=utf-8',
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.svg': 'image/svg+xml',
};

/**
 * This quality compresses in a twentieth of the time of the best quality, and yields a few percent more
 * bytes.
 */
const BROTLI = { params: { [constants.BROTLI_PARAM_QUALITY]: 6 } };
/** The encodings in the order of preference, which is the smallest output first. */
const ENCODINGS = ['br', 'gzip', 'identity'] as const;

export interface StaticFile {
  readonly mediaType: string;
  /** The hash of the uncompressed content, from which the ETag is built. */
  readonly hash: string;
  readonly bytes: Readonly<Record<(typeof ENCODINGS)[number], Buffer>>;
}

interface Console {
  readonly page: StaticFile;
  readonly assets: ReadonlyMap<string, StaticFile>;
}

/** The files of one build. */
export class ConsoleFiles {
  private reading: Promise<Console | null> | null = null;

  constructor(private readonly directory = BUILT) {}

  /** Answers with the console's page. Returns false without answering if the console is not built. */
  async sendPage(ctx: Context): Promise<boolean> {
    const files = await this.read();
    if (files === null) return false;
    send(ctx, files.page, 'no-cache');
    ctx.vary('Accept');
    return true;
  }

  /** Adds `GET /assets/<name>`. `sendOther` is tried first, and resolves with whether it has answered. */
  addAssets(router: Router, sendOther?: (ctx: Context, name: string) => Promise<boolean>): void {
    router.get('/assets/:name', async (ctx) => {
      if (await sendOther?.(ctx, String(ctx.params.name))) return;
      const asset = (await this.read())?.assets.get(String(ctx.params.name));
      if (asset !== undefined) return send(ctx, asset, 'public, max-age=31536000, immutable');
      return sendProblem(ctx, { kind: PROBLEM_KINDS.notFound, detail: `there is nothing at ${ctx.path}` });
    });
  }

  /** Returns the cached files, or null if the console is not built. */
  private async read(): Promise<Console | null> {
    this.reading ??= readConsole(this.directory);
    let files: Console | null = null;
    try {
      files = await this.reading;
      return files;
    } finally {
      // A missing build or a failed read is not cached, so that the next request tries again.
      if (files === null) this.reading = null;
    }
  }
}

/** Reads the console's page and assets from `directory`. Returns null if the folder or a file is missing. */
async function readConsole(directory: string): Promise<Console | null> {
  try {
    const names = await readdir(join(directory, 'assets'));
    const served = names.filter((name) => extname(name) in MEDIA_TYPES);
    const readAsset = async (name: string) => [name, await readStatic(join(directory, 'assets', name))] as const;
    const page = await readStatic(join(directory, 'index.html'));
    return { page, assets: new Map(await Promise.all(served.map(readAsset))) };
  } catch (error) {
    return nullIfMissing(error);
  }
}

export async function readStatic(path: string): Promise<StaticFile> {
  const identity = await readFile(path);
  const [br, gzipped] = await Promise.all([promisify(brotliCompress)(identity, BROTLI), promisify(gzip)(identity)]);
  const hash = createHash('sha256').update(identity).digest('base64url');
  const mediaType = MEDIA_TYPES[extname(path)] ?? 'application/octet-stream';
  return { mediaType, hash, bytes: { br, gzip: gzipped, identity } };
}

/**
 * Answers with a file in the best encoding that the client accepts, or with 304. `caching` is the
 * Cache-Control.
 */
export function send(ctx: Context, { mediaType, hash, bytes }: StaticFile, caching: string): void {
  const sent = ENCODINGS.find((encoding) => ctx.acceptsEncodings(encoding) === encoding) ?? 'identity';
  ctx.status = 200;
  ctx.vary('Accept-Encoding');
  ctx.set({ ETag: `"${hash}-${sent}"`, 'Cache-Control': caching, 'Content-Security-Policy': POLICY });
  if (ctx.fresh) {
    ctx.status = 304;
    return;
  }
  if (sent !== 'identity') ctx.set('Content-Encoding', sent);
  ctx.set('Content-Type', mediaType);
  ctx.body = bytes[sent];
}

/**
 * Returns whether the request is for a static file of the console or of `/docs`, which needs no token.
 * `GET /` counts only if the client prefers HTML. As JSON it lists the node's routes, and needs a token.
 */
export function isConsoleFile(ctx: Context): boolean {
  if (ctx.method !== 'GET' && ctx.method !== 'HEAD') return false;
  return /^\/(?:assets\/|docs\/?$)/.test(ctx.path) || (ctx.path === '/' && prefersHtml(ctx));
}
