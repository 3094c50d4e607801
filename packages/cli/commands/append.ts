/** `rlog append`: one message, or each line of standard input. */
import type { Receipt } from '#client/answers';
import { RlogError } from '#client/errors';
import type { AppendOptions } from '#client/pending-append';
import { defineProgram, flag, option } from '#process/cli/program';
import { textField } from '#process/setting-fields';
import { CONCERN, type Context, defineCommand, given, numberField } from '../command';
import { linesIn } from '../input/lines';
import { EXIT, exitCodeOf, lineOf, WrongUse } from '../outcome';
import { type InputEntry, produce } from '../produce';
import { Waits } from '../waits';

const PROGRAM = defineProgram({
  does: 'Appends a message, or each line of standard input.',
  synopsis: ['rlog append MESSAGE [options]', 'rlog append [options] < FILE'],
  options: {
    ...CONCERN,
    '--id': option('ID', 'idempotency key: a retry with the same id stores nothing twice', textField(null)),
    '--expect': option('SEQ', 'append only if the last entry of the log has this seq', numberField(0)),
    '--bulk': flag('append the lines as consecutive entries; one refused line refuses all'),
  },
  operands: { min: 0, max: 1, rule: 'one message at most: put it in quotes' },
  notes: `Prints each entry's seq and the nodes that acknowledged it. Lines are stored in input order, and the
first bad line stops the input. Use --w majority to continue through a failover. If the outcome of
a single append is unknown, the error shows the id for a safe retry.

Examples:
  rlog append "hello" --w majority
  rlog append "paid" --id order-18 --timeout 5000
  printf '%s\\n' one two | rlog append --bulk`,
});

export const APPEND = defineCommand(PROGRAM, async ({ values, operands: [message] }, context) => {
  const { '--id': id, '--expect': expectedSeq, '--bulk': isBulk } = values;
  const options = given({ w: values['--w'], timeoutMs: values['--timeout'], expectedSeq });
  if (message === undefined && id !== null) throw new WrongUse('--id is for one message: give it as an argument');
  if (message === undefined && expectedSeq !== null && !isBulk)
    throw new WrongUse('--expect is for one message, or for --bulk');
  if (message !== undefined && isBulk) throw new WrongUse('--bulk reads its messages from standard input');
  if (isBulk) return appendAll(options, context);
  return message === undefined ? appendLines(options, context) : appendOne(message, id, options, context);
});

async function appendOne(
  message: string,
  id: string | null,
  options: AppendOptions,
  context: Context,
): Promise<number> {
  const { log, host } = context;
  let isSent = false;
  const append = async (signal: AbortSignal): Promise<Receipt> => {
    // With a given id the client reports every outage as "may be stored", even if it sent nothing.
    if (id !== null) await log.call('GET', '/livez', undefined, { signal });
    isSent = true;
    return new Waits(context).explained(log.append(message, { ...options, ...given({ id }), signal }), given({ id }));
  };
  try {
    await report(await host.interruptible(append), context);
    return EXIT.done;
  } catch (error) {
    if (!(error instanceof RlogError)) throw error;
    if (isSent) complain(error, context);
    else host.complain(lineOf(error.withStored('unknown'), context.output.isJson, { id }));
    return exitCodeOf(error);
  }
}

/** Reports a failed append, and how to retry it. */
function complain(error: RlogError, { host, output }: Context): void {
  const { id, stored, message } = error;
  host.complain(lineOf(error, output.isJson, { id }));
  if (stored !== false && !output.isJson && !message.includes(`id ${id}`))
    host.complain(`It ${stored === true ? 'is' : 'may be'} in the log. To retry safely: --id ${id}`);
}

function report(receipt: Receipt, { output }: Context): Promise<void> {
  const { seq, acks } = receipt;
  const fate = receipt.trimmed ? 'was appended before, and trimmed since' : `is on ${acks.join(', ')}`;
  return output.row(receipt, [seq, acks.join(',')], `Entry ${seq} ${fate}.`).catch(asStored([receipt.id]));
}

/** A receipt that cannot be printed must not look like a refused append. */
function asStored(ids: readonly string[]): (error: unknown) => never {
  return (error) => {
    throw error instanceof RlogError ? error.withStored(true, ids) : error;
  };
}

async function appendAll(options: AppendOptions, context: Context): Promise<number> {
  const { host, log, output } = context;
  const messages: string[] = [];
  for await (const { text } of linesIn(host.input())) messages.push(text);
  if (messages.length === 0) throw new WrongUse('standard input is empty');
  const receipt = await new Waits(context).explained(log.appendMany(messages, options));
  const { first, last, acks } = receipt;
  await output
    .row(
      receipt,
      [`${first}-${last}`, acks.join(',')],
      `Entries ${first} to ${last} ${receipt.trimmed ? 'were appended before, and trimmed since' : `are on ${acks.join(', ')}`}.`,
    )
    .catch(asStored([]));
  return EXIT.done;
}

async function appendLines(options: AppendOptions, context: Context): Promise<number> {
  async function* entries(): AsyncGenerator<InputEntry> {
    for await (const { line, text } of linesIn(context.host.input())) yield { line, message: text };
  }
  const { code } = await produce(entries(), context, {
    options,
    onStored: (receipt) => report(receipt, context),
    advice: (line) =>
      line === null
        ? 'Check rlog tail before you resume.'
        : `To resume at that line: tail -n +${line} FILE | rlog append`,
  });
  return code;
}
