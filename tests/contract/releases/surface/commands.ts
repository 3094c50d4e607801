/** Lists the commands of `rlog`, with the subcommands and options that their help shows. */
import { execFileSync } from 'node:child_process';
import { PROGRAMS } from '#cli/programs';
import { runRlog } from '#tests/support/run-rlog';
import { ROOT } from './source';
import { under } from './under';

export async function commandSurface(): Promise<string[]> {
  const lines: string[] = [];
  for (const command of (await helpOf()).match(/(?<=^ {2})[a-z]+(?= {2})/gm) ?? []) {
    const listed = RegExp(`(?<=^ {2}(-\\w, )?)--?[\\w-]+|(?<=^ {2}rlog ${command} )[a-z-]{3,}(?= |$)`, 'gm');
    const [usage = ''] = (await helpOf(command)).split(/^Examples?:/m);
    lines.push(...under(`rlog ${command}`, usage.match(listed) ?? []));
  }
  return lines;
}

async function helpOf(...command: string[]): Promise<string> {
  const args = [...command, '--help'];
  if (!PROGRAMS.has(command[0] ?? '')) return (await runRlog(args, {})).out;
  return execFileSync(process.execPath, ['tools/run.js', 'packages/cli/main.ts', ...args], {
    cwd: ROOT,
    encoding: 'utf8',
  });
}
