/**
 * Adapts the master's explanations to the lab. The production state machines advise an operator to run `rlog`
 * commands or to send HTTP requests, and the lab has neither.
 */

/** Each row has a pattern for the words that name a command, and their replacement. */
const COMMANDS: readonly (readonly [RegExp, string])[] = [
  [/: rlog force(?: --new|, or POST \/members\/force)/g, ''],
  [/ \((?:rlog force|POST \/members\/force)\)/g, ''],
  [/, or restore a backup;/g, ';'],
  [/ \(DISK_FREE_MIN\)\. Free space with rlog trim .*?\./g, '.'],
  [/ Restore a backup, or import the output of rlog inspect .*?\./g, ''],
];

export function withoutCommands(detail: string): string {
  return COMMANDS.reduce((text, [command, replacement]) => text.replace(command, replacement), detail);
}
