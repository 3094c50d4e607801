/**
 * Compiles the modules with esbuild, and bundles what is quicker or only possible as one file. An output
 * that is newer than its sources and this file stays.
 */
import { copyFileSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { type BuildOptions, buildSync } from 'esbuild';

/** These ship inside a bundle only. */
const BUNDLED = /^(services.main|packages.console|packages.simulator|packages.client.read.event-stream)\b/;

/**
 * esbuild exports each name through two getters, which every call between modules pays for. No export changes, so
 * values can replace them. An assignment would hide re-exports from Node's detection of named exports.
 */
const PLAIN_EXPORTS =
  'Object.assign(module, { exports: Object.defineProperty({ ...module.exports }, "__esModule", { value: true }) });';

/**
 * Each shipped module to its own file in dist/.
 * @throws Error with the complaints of esbuild
 */
export function compileModules(root: string): void {
  const configuredAt = Math.max(changedAt(__filename), changedAt(join(root, 'tsconfig.json')));
  const isStale = (source: string): boolean =>
    writtenAt(join(root, 'dist', source.replace(/\.ts$/, '.js'))) <=
    Math.max(configuredAt, changedAt(join(root, source)));
  const entryPoints = ['services', 'shared', 'packages']
    .flatMap((top) =>
      readdirSync(join(root, top), { recursive: true, encoding: 'utf8' }).map((name) => join(top, name)),
    )
    .filter((source) => /(?<!\.d)\.ts$/.test(source) && !BUNDLED.test(source) && isStale(source));
  if (entryPoints.length > 0)
    buildSync({
      ...COMMON_JS,
      absWorkingDir: root,
      entryPoints,
      outbase: '.',
      outdir: 'dist',
      footer: { js: PLAIN_EXPORTS },
    });
}

/**
 * The client library for browsers: one ES module without imports, for bundlers and for pages that
 * have none. Also the one module of the client for Node that imports a package.
 * @throws Error with the complaints of esbuild
 */
export function bundleClient(root: string): void {
  const sources = ['packages/client', 'package-lock.json'];
  const outfile = 'dist/packages/client/browser.mjs';
  bundle(root, { sources, entry: 'packages/client/index.ts', outfile }, ES_MODULE);
  const parser = 'packages/client/read/event-stream';
  bundle(root, { sources, entry: `${parser}.ts`, outfile: `dist/${parser}.js` }, COMMON_JS);
}

/**
 * The Emmett store as an ES module, which imports Emmett's ES module and so throws its error classes.
 * @throws Error with the complaints of esbuild
 */
export function bundleEmmett(root: string): void {
  const sources = ['packages/emmett', 'packages/client'];
  const files = { sources, entry: 'packages/emmett/event-store.ts', outfile: 'dist/packages/emmett/event-store.mjs' };
  bundle(root, files, { ...ES_MODULE, external: ['@event-driven-io/emmett'] });
}

/**
 * The client with all that it imports, for Node and for browsers, and the licences of the packages in it.
 * @throws Error with the complaints of esbuild
 */
export function bundleStandaloneClient(root: string, folder: string): void {
  const client = { absWorkingDir: root, entryPoints: ['packages/client/index.ts'], bundle: true, sourcemap: false };
  buildSync({ ...COMMON_JS, ...client, outfile: join(folder, 'index.js') });
  const { metafile } = buildSync({ ...ES_MODULE, ...client, outfile: join(folder, 'browser.mjs'), metafile: true });
  for (const input of Object.keys(metafile.inputs)) {
    const bundled = /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(input)?.[0];
    if (bundled) copyFileSync(resolve(root, bundled, 'LICENSE'), join(folder, `LICENSE.${basename(bundled)}`));
  }
}

/** Swagger UI as its makers built it, and its licences. */
const SWAGGER_UI = ['swagger-ui-bundle.js', 'swagger-ui.css', 'swagger-ui-bundle.js.LICENSE.txt', 'LICENSE', 'NOTICE'];

/**
 * The files of the page /docs.
 * @throws Error with the complaints of esbuild
 */
export function bundleApiDocs(root: string): void {
  const sources = [
    'packages/console/api-docs',
    'packages/console/model/pasted-token.ts',
    'packages/console/live/tab-token.ts',
  ];
  const files = { sources, entry: 'packages/console/api-docs/main.ts', outfile: 'dist/api-docs/api-docs.js' };
  bundle(root, files, { ...ES_MODULE, format: 'iife' });
  for (const name of SWAGGER_UI) {
    const copy = join(root, 'dist/api-docs', name);
    if (writtenAt(copy) <= changedAt(join(root, 'package-lock.json')))
      writeFileSync(copy, readFileSync(join(root, 'node_modules/swagger-ui-dist', name)));
  }
}

/** Browsers and edge runtimes may be older than the Node that the project requires. */
const ES_MODULE: BuildOptions = { format: 'esm', platform: 'browser', target: 'es2022' };

/**
 * The programs of the nodes, each with this project's modules and zod's in one file: a node starts in
 * two thirds of the time that it needs to find and read them one by one. Other packages are loaded
 * from node_modules, as they rely on their own files.
 * @throws Error with the complaints of esbuild
 */
export function bundleNodes(root: string): void {
  const { dependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
    readonly dependencies: Readonly<Record<string, string>>;
  };
  const external = Object.keys(dependencies).filter((name) => name !== 'zod');
  for (const role of ['master', 'secondary']) {
    const entry = `services/main/${role}.ts`;
    const outfile = `dist/services/${role}/main.js`;
    const sources = ['services', 'shared', 'package-lock.json'];
    bundle(root, { sources, entry, outfile }, { ...COMMON_JS, external });
  }
}

const COMMON_JS: BuildOptions = { format: 'cjs', platform: 'node', target: 'node26', sourcemap: true };

interface Bundle {
  /** Files and folders. */
  readonly sources: readonly string[];
  readonly entry: string;
  readonly outfile: string;
}

function bundle(root: string, { sources, entry, outfile }: Bundle, options: BuildOptions): void {
  const builtAt = writtenAt(join(root, outfile));
  const paths = [__filename, ...sources.map((source) => join(root, source))];
  if (paths.every((path) => newestIn(path) < builtAt)) return;
  buildSync({ ...options, entryPoints: [join(root, entry)], outfile: join(root, outfile), bundle: true });
}

/** Of a file, or of a folder and all that is in it: what is removed changes its folder. */
function newestIn(path: string): number {
  const isFolder = statSync(path).isDirectory();
  const inside = isFolder ? readdirSync(path, { recursive: true, encoding: 'utf8' }) : [];
  return Math.max(changedAt(path), ...inside.map((name) => changedAt(join(path, name))));
}

/** Of a source. Not its mtime, which a file keeps when it is restored from a copy or an archive. */
function changedAt(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.ctimeMs ?? 0;
}

/** Of an output; 0 when there is no such file. */
function writtenAt(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
}
