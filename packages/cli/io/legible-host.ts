/**
 * Makes the invisible characters in the messages of `rlog` visible. Otherwise an error about a pasted name
 * could show two names that look the same. Standard output passes unchanged, because it carries data.
 */
import { showInvisible } from '#protocol/names';
import type { Host } from './host';

/** Returns a host that escapes the invisible characters of everything that goes to standard error. */
export function legible(host: Host): Host {
  return {
    environment: host.environment,
    isTerminal: host.isTerminal,
    signal: host.signal,
    write: (text) => host.write(text),
    printToStderr: (line) => host.printToStderr(showInvisible(line)),
    progress: (line) => host.progress(showInvisible(line)),
    ask: (question) => host.ask(showInvisible(question)),
    lowerPriority: () => host.lowerPriority(),
    input: () => host.input(),
    interruptible: (run) => host.interruptible(run),
  };
}
