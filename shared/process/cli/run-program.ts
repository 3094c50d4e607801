/**
 * Runs a command-line program that is declared with program.ts. It prints the usage or the faults, or calls
 * the program with its parsed arguments, and then sets the exit code. If the reader of the output closes the
 * pipe, as in `… | head`, the program ends without an error message.
 */
import { type Arguments, type Program, readArguments, UsageError, usageOf } from './program';

const EXIT_FAILED = 1;

interface RunOptions {
  /**
   * Is called once, when a write to stdout or stderr fails with EPIPE. By default the process exits with 0.
   */
  readonly onReaderGone?: () => void;
}

/**
 * Runs `main` with the arguments of this process, and resolves when it has finished. An error is printed to
 * stderr instead of rejecting the promise.
 *
 * @param main returns the exit code
 */
export async function runProgram<Values>(
  program: Program<Values>,
  main: (given: Arguments<Values>) => Promise<number> | number,
  { onReaderGone = () => process.exit(0) }: RunOptions = {},
): Promise<void> {
  onBrokenPipe(onReaderGone);
  try {
    const given = readArguments(program, process.argv.slice(2), process.env);
    if (given === null) process.stdout.write(`${usageOf(program)}\n`);
    else process.exitCode = await main(given);
  } catch (error) {
    if (error instanceof UsageError) {
      process.stderr.write(`${error.message}\n`);
      process.exitCode = error.exitCode;
    } else {
      process.stderr.write(`${error instanceof Error ? error.stack : String(error)}\n`);
      process.exitCode = EXIT_FAILED;
    }
  }
}

function onBrokenPipe(listener: () => void): void {
  let isGone = false;
  for (const stream of [process.stdout, process.stderr]) {
    stream.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code !== 'EPIPE') throw error;
      if (!isGone) listener();
      isGone = true;
    });
  }
}

/**
 * Sends SIGTERM to this process. A program passes this as `onReaderGone` if its signal handler has to stop
 * child processes before the exit.
 */
export function terminate(): void {
  process.kill(process.pid, 'SIGTERM');
}
