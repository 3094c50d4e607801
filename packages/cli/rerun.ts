/** Words advice that ends with a command: the one that is running, with its log and its options. */
import { NODE_OPTIONS } from './target';

/** The shell takes these words as they are. */
const PLAIN_WORD = /^[\w@%+=:,./-]+$/;

interface Rerun {
  /** Continues with a colon and the command. */
  readonly lead: string;
  /** The shell's text up to the arguments, such as `rlog import`. */
  readonly command: string;
  readonly args: readonly string[];
}

/** Leaves out the token, because errors end up in logs. */
export function rerunAdvice({ lead, command, args }: Rerun): string {
  const shown = args.filter((arg, at) => !/^--token(=|$)/.test(arg) && args[at - 1] !== '--token');
  const words = shown.map((word) => (PLAIN_WORD.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`));
  return `${lead}${shown.length < args.length ? ' (add your --token)' : ''}: ${[command, ...words].join(' ')}`;
}

/** The arguments that choose the log, for advice that names another command. */
export function logArgsIn(args: readonly string[]): string[] {
  const names = Object.keys(NODE_OPTIONS);
  return args.filter((arg, at) => names.includes(arg.split('=')[0] ?? '') || names.includes(args[at - 1] ?? ''));
}
