/**
 * Defines `rlog completion`, which prints a completion script for bash, zsh or fish. The scripts are
 * generated from the definitions of the commands, and complete file names where nothing else matches.
 */
import { defineProgram } from '#process/cli/program';
import { type Command, defineLocal, type Local } from '../command-line/command';
import { EXIT, WrongUse } from '../io/outcome';

/**
 * The parts of a command that completion uses. `words` are the fixed choices for the first operand, such as
 * `add` and `remove`. The separate programs in ../programs.ts, such as `rlog up`, have neither `options` nor
 * `words`.
 */
interface Completable {
  readonly does: string;
  readonly options?: Command['options'];
  readonly words?: Command['words'];
}

type Commands = readonly (readonly [string, Completable])[];

/** The generator of the script for each shell. */
const SCRIPTS: Readonly<Record<string, (commands: Commands) => string>> = {
  bash: (commands) => `# bash completion of rlog: source <(rlog completion bash)
_rlog() {
  local word=\${COMP_WORDS[COMP_CWORD]} words=''
  if [ "$COMP_CWORD" -eq 1 ]; then
    words='${commands.map(([name]) => name).join(' ')}'
  else
    case \${COMP_WORDS[1]} in
${commands.map(([name, command]) => `      ${name}) words='${candidatesOf(command).join(' ')}' ;;`).join('\n')}
    esac
  fi
  COMPREPLY=($(compgen -W "$words" -- "$word"))
}
complete -o default -F _rlog rlog
`,
  zsh: (commands) => `#compdef rlog
# zsh completion of rlog: source <(rlog completion zsh), after compinit
_rlog() {
  local -a found
  if (( CURRENT == 2 )); then
    found=(
${commands.map(([name, { does }]) => `      ${quoted(`${name}:${does}`)}`).join('\n')}
    )
  else
    case $words[2] in
${commands.map(([name, command]) => `      ${name}) found=(${described(command).map(quoted).join(' ')}) ;;`).join('\n')}
    esac
  fi
  _describe rlog found || _files
}
compdef _rlog rlog
`,
  fish: (commands) => `# fish completion of rlog: rlog completion fish | source
${commands.flatMap(([name, command]) => fishLines(name, command)).join('\n')}
`,
};

const SHELLS = Object.keys(SCRIPTS);

/**
 * Creates the `completion` command.
 * @param commands returns all commands. It is a function because the list includes this command.
 */
export function completionOf(commands: () => Commands): Command {
  const program = defineProgram({
    does: 'Prints a shell completion script.',
    synopsis: [`rlog completion ${SHELLS.join(' | ')}`],
    options: {},
    operands: { min: 1, max: 1, rule: `the name of a shell is needed: ${SHELLS.join(', ')}` },
    notes: `Examples:
  source <(rlog completion bash)                                  for this shell
  echo 'source <(rlog completion bash)' >> ~/.bashrc              for every new shell
  rlog completion fish > ~/.config/fish/completions/rlog.fish`,
  });
  const write = async (shell: string, { host }: Local) => {
    const script = Object.hasOwn(SCRIPTS, shell) ? SCRIPTS[shell] : undefined;
    if (script === undefined) throw new WrongUse(`"${shell}" is not one of ${SHELLS.join(', ')}`);
    await host.write(script(commands()));
    return EXIT.done;
  };
  return defineLocal(program, ({ operands: [shell = ''] }, local) => write(shell, local), SHELLS);
}

function candidatesOf({ words = [], options = [] }: Completable): readonly string[] {
  return [...words, ...options.map(({ name }) => name)];
}

/** Returns the candidates in the form that zsh's `_describe` takes: `word` or `word:description`. */
function described({ words = [], options = [] }: Completable): readonly string[] {
  return [...words, ...options.map(({ name, help }) => `${name}:${firstLine(help)}`)];
}

function fishLines(name: string, { does, words = [], options = [] }: Completable): string[] {
  const inside = `complete -c rlog -n '__fish_seen_subcommand_from ${name}'`;
  return [
    `complete -c rlog -n __fish_use_subcommand -f -a ${name} -d ${quoted(does)}`,
    ...words.map((word) => `${inside} -a ${word}`),
    ...options.map((option) => {
      const value = option.hasValue ? ' -r' : '';
      return `${inside} -l ${option.name.slice(2)}${value} -d ${quoted(firstLine(option.help))}`;
    }),
  ];
}

function firstLine(text: string): string {
  return text.split('\n')[0] ?? '';
}

/** Quotes text for any of the three shells. Apostrophes become typographic ones, which need no escaping. */
function quoted(text: string): string {
  return `'${text.replaceAll("'", '’')}'`;
}
