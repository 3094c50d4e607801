/**
 * `rlog append`: one message, or each line of standard input. Lines are sent together and reported in
 * their order. After a failure no further line is read.
 */
import { randomUUID } from 'node:crypto';
import type { Receipt } from '#client/answers';
import { RlogError } from '#client/errors';
import type { AppendOptions } from '#client/pending-append';
import { defineProgram, flag, option } from '#process/cli/program';
import { textField } from '#process/setting-fields';
import { CONCERN, type Context, defineCommand, given, numberField } from '../command';
import { EXIT, exitCodeOf, lineOf, WrongUse } from '../outcome';
import { Waits } from '../waits';

/** Lines whose answers are awaited at once. */
const LINES_MAX = 2_000;

const PROGRAM = defineProgram({
  does: 'Appends a message, or each line of standard input.',
  synopsis: ['rlog append MESSAGE [options]', 'rlog append [options] < FILE'],
  options: {
    ...CONCERN,
    '--id': option('ID', 'appended once at most, however often it is sent with this id', textField(null)),
    '--expect': option('SEQ', 'append only if the last entry of the log has this seq', numberField(0)),
    '--bulk': flag('all lines or none'),
  },
  operands: { min: 0, max: 1, rule: 'one message at most: put it in quotes' },
  notes: `Writes the seq and the nodes that hold the entry. While it waits for nodes that are away, standard
error names them; Ctrl-C then shows the id with which to repeat the append safely.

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
  return message === undefined
    ? appendLines(options, context)
    : appendOne(message, id ?? randomUUID(), options, context);
});

async function appendOne(message: string, id: string, options: AppendOptions, context: Context): Promise<number> {
  const append = (signal: AbortSignal) =>
    new Waits(context).explained(context.log.append(message, { ...options, id, signal }), { id });
  try {
    await report(await context.host.interruptible(append), context);
    return EXIT.done;
  } catch (error) {
    return complain(error, id, context);
  }
}

/** Tells what became of an append, and how to repeat it. @returns the exit code */
function complain(error: unknown, id: string, { host, output }: Context): number {
  if (!(error instanceof RlogError)) throw error;
  host.complain(lineOf(error, output.isJson, { id }));
  if (error.stored !== false && !output.isJson && !error.message.includes(`id ${id}`))
    host.complain(`It ${error.stored === true ? 'is' : 'may be'} in the log. To repeat it safely: --id ${id}`);
  return exitCodeOf(error);
}

function report(receipt: Receipt, { output }: Context): Promise<void> {
  const { seq, acks } = receipt;
  const fate = receipt.trimmed ? 'was appended before, and trimmed since' : `is on ${acks.join(', ')}`;
  return output.row(receipt, [seq, acks.join(',')], `Entry ${seq} ${fate}.`);
}

async function appendAll(options: AppendOptions, context: Context): Promise<number> {
  const { host, log, output } = context;
  const messages: string[] = [];
  for await (const line of host.lines()) messages.push(line);
  if (messages.length === 0) throw new WrongUse('standard input has no line');
  const receipt = await new Waits(context).explained(log.appendMany(messages, options));
  const { first, last, acks } = receipt;
  await output.row(
    receipt,
    [`${first}-${last}`, acks.join(',')],
    `Entries ${first} to ${last} ${receipt.trimmed ? 'were appended before, and trimmed since' : `are on ${acks.join(', ')}`}.`,
  );
  return EXIT.done;
}

async function appendLines(options: AppendOptions, context: Context): Promise<number> {
  const codes = new Set<number>();
  const waits = new Waits(context);
  const told: Promise<void>[] = [];
  for await (const line of context.host.lines()) {
    if (codes.size > 0) break;
    const id = randomUUID();
    const outcome = waits.explained(context.log.append(line, { ...options, id }), { id }).then(
      (receipt) => () => report(receipt, context),
      (error: unknown) => async () => {
        codes.add(complain(error, id, context));
      },
    );
    const before = told.at(-1);
    told.push(Promise.all([outcome, before]).then(([tell]) => tell()));
    if (told.length > LINES_MAX) await told.shift();
  }
  await told.at(-1);
  const byWeight = [EXIT.unknown, EXIT.unreachable, EXIT.refused];
  return byWeight.find((code) => codes.has(code)) ?? EXIT.done;
}
