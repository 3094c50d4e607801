/**
 * Runs the commands that a page prints, in one shell and without a pause. The page is the only
 * script, so a transcript cannot depend on a wait or a cleanup that the reader does not see.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Place, Running, until } from './terminal';

/** Enough to build the container images. */
const COMMAND_MS_MAX = 600_000;
const PROMPT = '\u001e';

/** What the page has between the marks of one transcript. */
export function blockOf(page: string, mark: string): string {
  return page.split(`<!-- transcript ${mark} -->`)[1]?.split('<!-- /transcript -->')[0]?.trim() ?? '';
}

/** The commands of a block to paste, which has neither prompts nor output; null: it is another kind. */
function pastedLines(block: string): readonly string[] | null {
  return /^```sh\n(.*?)\n```/s.exec(block)?.[1]?.split('\n') ?? null;
}

/** The commands (`$ …`) and comments (`# …`) of one transcript. @throws Error if it has none */
export function typedLines(page: string, mark: string): readonly string[] {
  const block = blockOf(page, mark);
  const lines = pastedLines(block)?.map((line) => `$ ${line}`) ?? block.match(/^[$#] .*/gm);
  if (lines === null) throw new Error(`the transcript ${mark} has no commands`);
  return lines;
}

/** A block to paste, followed by its output if it has any. */
export function pasteBlock(commands: readonly string[], output: string): string {
  const block = `\`\`\`sh\n${commands.join('\n')}\n\`\`\``;
  return output === '' ? block : `${block}\n\n\`\`\`text\n${output}\n\`\`\``;
}

/** A transcript as Markdown. A block to paste has its fences already. */
export function fenced(text: string): string {
  return text.startsWith('```') ? text : `\`\`\`console\n${text}\n\`\`\``;
}

/** Saves each code block whose first line is a comment with a file name. A later one replaces an earlier one. */
export function saveListings(page: string, folder: string): void {
  for (const [, text = '', name = ''] of page.matchAll(/^```\w+\n(\/\/ ([\w/.-]+\.(?:mjs|ts|json))\n.*?)^```$/gms))
    writeFileSync(join(folder, name), text);
}

/** Plays a transcript outside the shell, and resolves with its text; null: it belongs to the shell. */
type Elsewhere = (mark: string) => Promise<string | null>;

/** Resolves with the transcripts by their marks. Variables and background jobs last until the end. */
export async function replay(
  place: Place,
  page: string,
  marks: readonly string[],
  elsewhere: Elsewhere = async () => null,
): Promise<Record<string, string>> {
  // Behind a pipe bash prints no prompt, while its commands still write to a terminal.
  const shell = new Running({ ...place, isTerminal: true }, 'stty -echo; printf "\\036"; cat | bash');
  const made: Record<string, string> = {};
  try {
    await until('the shell is ready', () => shell.text.includes(PROMPT));
    for (const mark of marks) made[mark] = (await elsewhere(mark)) ?? (await play(shell, page, mark));
    return made;
  } finally {
    await shell.stop('SIGTERM');
  }
}

async function play(shell: Running, page: string, mark: string): Promise<string> {
  const pasted = pastedLines(blockOf(page, mark));
  if (pasted !== null) return pasteBlock(pasted, await enter(shell, pasted.join('\n')));
  let text = '';
  for (const line of typedLines(page, mark))
    text += line.startsWith('#') ? `${line}\n` : `${`${line}\n${await enter(shell, line.slice(2))}`.trimEnd()}\n\n`;
  return text.trimEnd();
}

/** Resolves with all that the terminal showed between two prompts, background jobs' output included. */
async function enter(shell: Running, command: string): Promise<string> {
  const start = shell.text.lastIndexOf(PROMPT) + 1;
  process.stderr.write(`\n$ ${command}\n`);
  shell.write(`{ ${command}\n} < /dev/null; printf '\\036'\n`);
  await until(command, () => shell.hasEnded || shell.text.includes(PROMPT, start), COMMAND_MS_MAX);
  if (shell.hasEnded) throw new Error(`the shell exited at: ${command}`);
  return shell.shown(start, shell.text.indexOf(PROMPT, start));
}
