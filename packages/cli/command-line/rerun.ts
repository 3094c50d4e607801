/**
 * Builds advice that ends with a command which the user can paste into a shell. The command repeats arguments
 * of the current invocation, so that it reaches the same log.
 */
import { showInvisible } from '#protocol/names';
import { NODE_OPTIONS } from './target';

/** Matches a word that needs no quotes in a shell. */
const PLAIN_WORD = /^[\w@%+=:,./-]+$/;

interface Rerun {
  /** The start of the advice. A colon and the command follow it. */
  readonly lead: string;
  /** The shell text before the arguments, such as `rlog import`. */
  readonly command: string;
  readonly args: readonly string[];
}

/**
 * Returns the advice with its arguments quoted. The token is left out, because error messages end up in logs.
 */
export function rerunAdvice({ lead, command, args }: Rerun): string {
  const shown = args.filter((arg, at) => !/^--token(=|$)/.test(arg) && args[at - 1] !== '--token');
  const words = shown.map(shellWord);
  return `${lead}${shown.length < args.length ? ' (add your --token)' : ''}: ${[command, ...words].join(' ')}`;
}

/**
 * Quotes a word for the shell. A message shows an invisible character as an escape, which the shell would
 * take literally. Such a character is therefore written as a `printf` of its bytes.
 */
function shellWord(word: string): string {
  if (PLAIN_WORD.test(word)) return word;
  const quoted = `'${word.replaceAll("'", "'\\''")}'`;
  if (showInvisible(word) === word) return quoted;
  return quoted.replace(/[^ -~\n]+/g, (characters) => {
    const escapes = Array.from(Buffer.from(characters), (byte) => `\\${byte.toString(8).padStart(3, '0')}`);
    return `'"$(printf '${escapes.join('')}')"'`;
  });
}

/** Returns the arguments that choose the log and the token, for advice that names another command. */
export function logArgsIn(args: readonly string[]): string[] {
  const names = Object.keys(NODE_OPTIONS);
  return args.filter((arg, at) => names.includes(arg.split('=')[0] ?? '') || names.includes(args[at - 1] ?? ''));
}
