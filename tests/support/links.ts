/** Finds broken links in Markdown pages, and broken references to pages in other files. */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

const CODE_BLOCK = /^ *```[\s\S]*?^ *```/gm;
const CODE_SPAN = /`[^`\n]*`/g;
const RELATIVE_LINK = /\]\((?![a-z]+:)([^)\s]+)\)/g;
const EXTERNAL_LINK_DEFINITION = /^\[[\w-]+\]: https:\S+$/gm;
/** A page named by its path from the root, as comments, messages and alert rules do. */
const PAGE_NAME = /(?:\bdocs\/[\w/-]+|(?<![\w/])[A-Z]{4,})\.md(?:#[\w-]+)?/g;

/** The anchors that GitHub derives from the headings of a page, and its explicit ones. */
function anchorsOf(page: string): readonly string[] {
  const derived = [...page.replaceAll(CODE_BLOCK, '').matchAll(/^#+ (.+)$/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N}_ -]/gu, '')
      .replaceAll(' ', '-'),
  );
  return [...derived, ...(page.match(/(?<=<a id=")[\w-]+/g) ?? [])];
}

/** The files that `path` refers to, as `path` or `path#anchor` relative to `root`. */
export function referencesOf(root: string, path: string): readonly string[] {
  const text = readFileSync(join(root, path), 'utf8');
  const named = text.replaceAll(EXTERNAL_LINK_DEFINITION, '').match(PAGE_NAME) ?? [];
  if (!path.endsWith('.md')) return named;
  const prose = text.replaceAll(CODE_BLOCK, '').replaceAll(CODE_SPAN, '');
  const linked = [...prose.matchAll(RELATIVE_LINK)].map(([, target = '']) =>
    target.startsWith('#') ? path + target : join(dirname(path), target),
  );
  return [...new Set([...linked, ...named])];
}

/** The references of `path` whose file or heading does not exist. */
export function brokenReferences(root: string, path: string): readonly string[] {
  return referencesOf(root, path).filter((reference) => {
    const [file = '', anchor] = reference.split('#');
    const target = join(root, file);
    if (!existsSync(target)) return true;
    return anchor !== undefined && !anchorsOf(readFileSync(target, 'utf8')).includes(anchor);
  });
}
