import { execFileSync } from 'node:child_process';
import { runRlog } from '#tests/support/run-rlog';

/** What bash offers for a command line whose last word is being typed. */
async function offered(...words: string[]): Promise<string[]> {
  const { out } = await runRlog(['completion', 'bash'], {});
  const line = words.map((word) => `'${word}'`).join(' ');
  const ask = `${out}\nCOMP_WORDS=(rlog ${line}); COMP_CWORD=${words.length}; _rlog; printf '%s\\n' "\${COMPREPLY[@]}"`;
  return execFileSync('bash', ['-c', ask], { encoding: 'utf8' }).trim().split('\n');
}

it('bash completes commands, their words and their options', async () => {
  expect(await offered('st')).toEqual(['streams', 'stream', 'status', 'stop', 'start']);
  expect(await offered('t')).toEqual(['tail', 'trim']);
  expect(await offered('members', 'tr')).toEqual(['transfer']);
  expect(await offered('append', '--to')).toEqual(['--token', '--token-file']);
});

it.each(['zsh', 'fish'])('the script for %s has every command, and no quote that ends early', async (shell) => {
  const { code, out } = await runRlog(['completion', shell], {});
  expect(code).toBe(0);
  for (const name of ['up', 'append', 'doctor', 'completion']) expect(out).toContain(name);
  for (const line of out.split('\n')) expect([line, (line.match(/'/g) ?? []).length % 2]).toEqual([line, 0]);
});
