/**
 * Finds stale source paths in the code spans of pages and in the comments of scripts.
 *
 * A word is a source path if it names a TypeScript file, ends in a slash, or begins with a top folder of the
 * project. Other words, such as a store's `promise.json` or a media type, are not checked. A path outside the
 * repository is exempt if .gitignore lists its first folder, if it begins with `./` or `/`, or if it holds a
 * wildcard or a placeholder.
 */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, sep } from 'node:path';
import { projectFiles, TOP_FOLDERS } from './project-files';

const CODE_BLOCK = /^ *```[\s\S]*?^ *```/gm;
const CODE_SPAN = /`[^`]*`/g;
const SCRIPT = /\.[cm]?[jt]sx?$/;
/** A block comment must begin its line, because a glob in a string can hold the same two characters. */
const COMMENT = /^ *\/\*[\s\S]*?\*\/|(?<=^| )\/\/ .*/gm;
const PLAIN_PATH = /^(\.\.\/)*\.?\w[\w./-]*$/;

export class CitedPaths {
  /** Each path begins with a slash, so that a partial path matches whole names only. */
  private readonly files: readonly string[];
  private readonly ignoredLines: readonly string[];

  constructor(private readonly root: string) {
    this.files = projectFiles(root).map((path) => `/${path.replaceAll(sep, '/')}`);
    this.ignoredLines = readFileSync(join(root, '.gitignore'), 'utf8').split(/\r?\n/);
  }

  /** Returns the source paths that a page or a script cites. Files of other kinds cite none. */
  citedIn(file: string): readonly string[] {
    return this.passagesOf(file)
      .flatMap((passage) => passage.split(/[\s`'"()[\],;]+/))
      .map((word) => word.replace(/(:\d+)*[.:]?$/, ''))
      .filter((word) => this.isSourcePath(word));
  }

  staleIn(file: string): readonly string[] {
    return this.citedIn(file).filter((path) => !this.exists(path, file));
  }

  private passagesOf(file: string): readonly string[] {
    const read = () => readFileSync(join(this.root, file), 'utf8');
    if (file.endsWith('.md')) return read().replaceAll(CODE_BLOCK, '').match(CODE_SPAN) ?? [];
    return SCRIPT.test(file) ? (read().match(COMMENT) ?? []) : [];
  }

  private isSourcePath(word: string): boolean {
    const isIgnored = this.ignoredLines.includes(`${word.split('/')[0]}/`);
    return PLAIN_PATH.test(word) && !isIgnored && (/\w\.([cm]?ts|tsx)$|\/$/.test(word) || isFullPath(word));
  }

  private exists(path: string, citingFile: string): boolean {
    if (path.startsWith('../')) return existsSync(join(this.root, dirname(citingFile), path));
    if (isFullPath(path)) return existsSync(join(this.root, path));
    const isFolder = path.endsWith('/');
    return this.files.some((file) => (isFolder ? file.includes(`/${path}`) : file.endsWith(`/${path}`)));
  }
}

function isFullPath(path: string): boolean {
  return TOP_FOLDERS.some((folder) => path.startsWith(`${folder}/`));
}
