/** The text of docs/code-tour.md, with each `<!-- excerpt FILE NAME … -->` filled from the source. */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';

const EXCERPT = /(<!-- excerpt (\S+) ([\w ]+) -->).*?(?=<!-- \/excerpt -->)/gs;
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

/** @throws Error when the source no longer has a function, or a line to break */
export function codeTourPage(): string {
  const page = read('docs/code-tour.md');
  for (const { file, from } of findBreaks(page))
    if (read(file).split(from).length !== 2) throw new Error(`the code tour needs this once in ${file}: ${from}`);
  return page.replace(EXCERPT, (_, mark: string, file: string, names: string) => {
    const code = names.split(' ').map((name) => extractFunction(file, name));
    return `${mark}\n\n[${file}](../${file})\n\n\`\`\`ts\n${code.join('\n\n')}\n\`\`\`\n\n`;
  });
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
  const [code, indent] = declaration.exec(read(file)) ?? [];
  if (code === undefined) throw new Error(`the code tour needs the function ${name} in ${file}`);
  return code.replace(new RegExp(`^${indent}`, 'gm'), '');
}
