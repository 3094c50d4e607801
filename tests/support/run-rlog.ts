/** Runs a command of `rlog` in this process, and keeps what it says. */
import type { Host } from '#cli/io/host';
import { rlog } from '#cli/rlog';

export interface Ran {
  readonly code: number;
  /** Standard output. */
  readonly out: string;
  /** Standard error, without questions. */
  readonly complaints: string;
  readonly questions: readonly string[];
}

export interface World extends Partial<Omit<Host, 'input'>> {
  /** Standard input: its lines, or its bytes. */
  readonly input?: readonly string[] | AsyncIterable<Uint8Array>;
  /** What a person types when asked; left out: nobody is there. */
  readonly answer?: string;
}

export async function runRlog(args: readonly string[], { input = [], answer, ...more }: World): Promise<Ran> {
  let [out, complaints] = ['', ''];
  const questions: string[] = [];
  const host: Host = {
    isTerminal: false,
    write: async (written) => {
      out += written;
    },
    printToStderr: (line) => {
      complaints += `${line}\n`;
    },
    progress: () => undefined,
    lowerPriority: () => undefined,
    ask: async (question) => {
      questions.push(question);
      return answer ?? null;
    },
    input: async function* () {
      if (Symbol.asyncIterator in input) yield* input;
      else for (const line of input) yield Buffer.from(`${line}\n`);
    },
    interruptible: (run) => run(more.signal ?? new AbortController().signal),
    signal: new AbortController().signal,
    ...more,
    // The checkout's own ./data may belong to a cluster of the developer.
    environment: { RLOG_DATA: __dirname, ...more.environment },
  };
  return { code: await rlog(args, host), out, complaints, questions };
}
