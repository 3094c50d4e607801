#!/usr/bin/env node
/** The process of `rlog`. A reader that has gone, as in `rlog list | head`, ends it quietly. */
import { once } from 'node:events';
import { constants, setPriority } from 'node:os';
import { createInterface } from 'node:readline';
import type { Host } from './host';
import { linesIn } from './lines';
import { become, PROGRAMS } from './programs';
import { rlog } from './rlog';

const INTERRUPTS = ['SIGINT', 'SIGTERM'] as const;
const ERASE_LINE = '\r\u001b[K';

const host: Host = {
  environment: process.env,
  isTerminal: process.stdout.isTTY === true,
  write: async (text) => {
    if (!process.stdout.write(text)) await once(process.stdout, 'drain');
  },
  complain: (line) => {
    process.stderr.write(`${line}\n`);
  },
  progress: (line) => {
    if (process.stderr.isTTY) process.stderr.write(`${ERASE_LINE}${line ?? ''}`);
  },
  giveWay: () => setPriority(constants.priority.PRIORITY_BELOW_NORMAL),
  ask,
  lines: () => linesIn(process.stdin),
  interruptible,
  // Ctrl-C ends the process.
  signal: new AbortController().signal,
};

/** The second interrupt ends the process. */
async function interruptible<Result>(run: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
  const interrupt = new AbortController();
  const abort = () => interrupt.abort();
  for (const name of INTERRUPTS) process.once(name, abort);
  try {
    return await run(interrupt.signal);
  } finally {
    for (const name of INTERRUPTS) process.off(name, abort);
  }
}

/** On standard error, so that results can be piped on. */
async function ask(question: string): Promise<string | null> {
  if (!process.stdin.isTTY || !process.stderr.isTTY) return null;
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  const closed = once(terminal, 'close').then(() => '');
  const answered = new Promise<string>((resolve) => terminal.question(question, resolve));
  const answer = await Promise.race([answered, closed]);
  terminal.close();
  return answer;
}

function main(): void {
  const [name = '', ...args] = process.argv.slice(2);
  const program = PROGRAMS.get(name === 'help' ? (args[0] ?? '') : name);
  if (program !== undefined) return become(program, name === 'help' ? ['--help'] : args);
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') throw error;
    process.exit(0);
  });
  void rlog(process.argv.slice(2), host).then((code) => {
    process.exitCode = code;
  });
}

main();
