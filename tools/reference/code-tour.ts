/**
 * The text of docs/code-tour.md, with each excerpt filled from the source. A mark names a file and a
 * function, and then the lines to show: one for each line of the mark, or a range.
 *
 *     <!-- excerpt FILE FUNCTION
 *     part of a line
 *     part of a first line … part of a last line
 *     -->
 */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';

const EXCERPT = /(<!-- excerpt (\S+) (\w+)\n(.*?)\n-->).*?(?=<!-- \/excerpt -->)/gs;
const BREAK = /```diff\n- (.*)\n\+ (.*)\n```\s+<!-- transcript (\S+) -->/g;

/** One line that the reader changes, in the file of the excerpt before it. */
export interface Break {
  readonly file: string;
  readonly from: string;
  readonly to: string;
  /** Names the transcript of the command that then fails. */
  readonly mark: string;
}

const read = (path: string): string => readFileSync(resolve(__dirname, '../..', path), 'utf8');

/** @throws Error when the source no longer has a function, or a line to show or to break */
export function codeTourPage(): string {
  const page = read('docs/code-tour.md');
  for (const { file, from } of findBreaks(page))
    if (read(file).split(from).length !== 2) throw new Error(`the code tour needs this once in ${file}: ${from}`);
  return page.replace(EXCERPT, (_, mark: string, file: string, name: string, wanted: string) => {
    const code = selectLines(extractFunction(file, name), wanted.split('\n'));
    return `${mark}\n\n\`${name}\` in [${file}](../${file}):\n\n\`\`\`ts\n${code}\n\`\`\`\n\n`;
  });
}

/** The wanted lines in order, with `// …` for those between them. @throws Error if one is missing */
export function selectLines(code: string, wanted: readonly string[]): string {
  const lines = code.split('\n');
  const find = (part: string, from: number): number => {
    const at = lines.findIndex((line, index) => index >= from && line.includes(part));
    if (at < 0) throw new Error(`the code tour needs a line with "${part}" in ${lines[0]}`);
    return at;
  };
  const shown: string[] = [];
  let next = 0;
  for (const range of wanted) {
    const [firstPart = '', lastPart = firstPart] = range.split(' … ');
    const first = find(firstPart, next);
    if (shown.length > 0 && first > next) shown.push(lines[next]?.replace(/\S.*/, '// …') ?? '');
    next = find(lastPart, first) + 1;
    shown.push(...lines.slice(first, next));
  }
  const indent = Math.min(...shown.map((line) => line.search(/\S/)));
  return shown.map((line) => line.slice(indent)).join('\n');
}

export function findBreaks(page: string): readonly Break[] {
  return [...page.matchAll(BREAK)].map(({ 1: from = '', 2: to = '', 3: mark = '', index }) => {
    const file = [...page.slice(0, index).matchAll(EXCERPT)].at(-1)?.[2] ?? '';
    return { file, from, to, mark };
  });
}

/** A function or method. The formatter puts its closing brace at the indentation of its first line. */
function extractFunction(file: string, name: string): string {
  const declaration = new RegExp(`^( {2}|)(?:export |private )?(?:function )?${name}\\(.*\\{\\n[^]*?^\\1\\}`, 'm');
  const [code] = declaration.exec(read(file)) ?? [];
  if (code === undefined) throw new Error(`the code tour needs the function ${name} in ${file}`);
  return code;
}
