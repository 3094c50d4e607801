/**
 * Defines `rlog append`, which appends one message, or each line of standard input. The lines are separate
 * appends (see ../input/produce.ts), unless `--bulk` makes them one atomic append.
 */
import type { BulkReceipt, Receipt } from '#client/answers';
import type { AppendOptions, NewEntry } from '#client/append/pending-append';
import { AbortedError, copyOf, isRefusal, RlogError } from '#client/errors';
import { defineProgram, flag, selector } from '#process/cli/program';
import { textField } from '#process/setting-fields';
import { decoderFor } from '#process/text-decoder';
import { Waits } from '../cluster/waits';
import { checkEncoding } from '../command-line/argument';
import { CONCERN, type Context, defineCommand, given, numberField } from '../command-line/command';
import { type EntryFields, FIELD_OPTIONS, fieldsIn, fieldsOfLine } from '../command-line/entry-options';
import { logArgsIn, rerunAdvice } from '../command-line/rerun';
import { mapBatches } from '../input/batches';
import type { Bytes } from '../input/encoding';
import { InputError } from '../input/input-error';
import { type Line, linesIn } from '../input/lines';
import { PendingUnit } from '../input/pending-unit';
import { type InputEntry, type InputUnit, produce, withoutLine } from '../input/produce';
import { interrupted, untilInterrupt } from '../io/interrupt';
import { EXIT, exitCodeOf, lineOf, WrongUse } from '../io/outcome';
import { bytesFrom } from '../io/source';

const ONE_MESSAGE = 'one message at most: put it in quotes';
/**
 * Advice for an append whose outcome is unknown. An entry that waits for a disk or a quorum may be missing
 * from a read and still be committed later, so an immediate check could mislead.
 */
const WAIT_AND_CHECK = 'wait until the log commits again, then check';

const PROGRAM = defineProgram({
  does: 'Appends a message, or each line of standard input.',
  synopsis: ['rlog append MESSAGE [options]', 'rlog append [-] [options] < FILE'],
  options: {
    ...CONCERN,
    '--id': selector('ID', 'idempotency key: a retry with the same id stores nothing twice', textField(null)),
    '--expect': selector('SEQ', 'append only if the last entry of the log has this seq', numberField(0)),
    ...FIELD_OPTIONS,
    '--bulk': flag('append the lines atomically, as consecutive entries: all or none'),
  },
  operands: { min: 0, max: 1, rule: ONE_MESSAGE, hasRest: true },
  notes: `Prints each entry's seq and the nodes that acknowledged it. Lines are stored in input order, and the
first bad line stops the input. Use --w majority to continue through a failover. If the outcome of
a single append is unknown, the error shows the id for a safe retry. Put -- before a message that
begins with a dash.

--stream, --type and --header apply to every line. --expect-version applies to the first line, and
each later line must directly follow it in the stream. A conflict gives exit code 1.

Examples:
  rlog append "hello" --w majority
  rlog append "paid" --id order-18 --timeout 5000
  rlog append 60 --stream account-7 --type paid --expect-version 2
  printf '%s\\n' one two | rlog append --bulk`,
});

export const APPEND = defineCommand(PROGRAM, async ({ values, operands, rest }, context) => {
  if (operands.length + rest.length > 1) throw new WrongUse(ONE_MESSAGE);
  const message = operands[0] === '-' ? undefined : (operands[0] ?? rest[0]);
  const { '--id': id, '--expect': expectedSeq, '--bulk': isBulk } = values;
  const options = given({ w: values['--w'], timeoutMs: values['--timeout'], expectedSeq });
  if (message === undefined && id !== null) throw new WrongUse('--id is for one message: give it as an argument');
  if (message === undefined && expectedSeq !== null && !isBulk)
    throw new WrongUse('--expect is for one message, or for --bulk');
  if (message !== undefined && isBulk) throw new WrongUse('--bulk reads its messages from standard input');
  const fields = fieldsIn(values);
  checkEncoding([message, id, fields.type, ...Object.values(fields.headers ?? {})]);
  if (message !== undefined) return appendOne(message, id, { ...options, ...fields }, context);
  return isBulk ? appendAtomically(fields, options, context) : appendLines(fields, options, context);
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
    // If the caller supplies the id, the client reports every outage as "may be stored", even if it has sent
    // nothing. This request detects an unreachable log before the append is attempted, so that the exit code
    // can show that this run has stored nothing.
    if (id !== null) await log.call('GET', '/livez', undefined, { signal });
    isSent = true;
    // If the append takes unusually long, `Waits` tells the user what it is waiting for.
    return new Waits(context).explained(log.append(message, { ...options, ...given({ id }), signal }), given({ id }));
  };
  try {
    await report([await host.interruptible(append)], context);
    return EXIT.done;
  } catch (error) {
    if (!(error instanceof RlogError)) throw error;
    // Even if nothing was sent, the JSON error says `stored: "unknown"`, because an earlier run may have
    // stored an entry with the user's id.
    if (isSent) reportFailure(error, context);
    else host.printToStderr(lineOf(error.withStored('unknown'), context.output.isJson, { id }));
    return exitCodeOf(error);
  }
}

/** Reports a failed append, and how to retry it. */
function reportFailure(error: RlogError, { host, output }: Context): void {
  const { id, stored, message } = error;
  const needsHint = stored !== false && !output.isJson && !message.includes(`id ${id}`);
  const line = lineOf(error, output.isJson, { id });
  const hint = `It ${stored === true ? 'is' : 'may be'} in the log. To retry safely: --id ${id}`;
  host.printToStderr(needsHint ? `${line.replace(/\.$/, '')}. ${hint}` : line);
}

function report(receipts: readonly Receipt[], context: Context): Promise<void> {
  const text = receipts.map((receipt) => rowOf(receipt, context)).join('');
  return context.host.write(text).catch(asStored(receipts.slice(0, 1).map(({ id }) => id)));
}

function rowOf(receipt: Receipt, { output }: Context): string {
  const { seq, acks, stream, version } = receipt;
  const fate = receipt.trimmed ? 'was appended before, and trimmed since' : `is on ${acks.join(', ')}`;
  const cells = [seq, acks.join(','), ...(version === undefined ? [] : [version])];
  const place = version === undefined ? '' : `, version ${version} of ${stream},`;
  return output.rowText(receipt, cells, `Entry ${seq}${place} ${fate}.`);
}

/**
 * Returns a handler for a failure to print a receipt. The handler rethrows the error with `stored: true`, so
 * that the failure does not look like a refused append.
 */
function asStored(ids: readonly string[]): (error: unknown) => never {
  return (error) => {
    throw error instanceof RlogError ? error.withStored(true, ids) : error;
  };
}

/** Appends all lines of standard input as one unit (`--bulk`). */
async function appendAtomically(fields: EntryFields, options: AppendOptions, context: Context): Promise<number> {
  const { host, log, output } = context;
  const append = async (signal: AbortSignal): Promise<BulkReceipt> => {
    const messages = await untilInterrupt(signal, interrupted(false), () => messagesIn(bytesFrom('-', host), fields));
    return new Waits(context).explained(log.appendMany(messages, { ...options, signal })).catch((error: unknown) => {
      if (!(error instanceof RlogError)) throw error;
      const lines = messages.length === 1 ? 'the line' : `all ${messages.length} lines`;
      const state = error.stored === false ? undefined : `${lines} may be in the log`;
      const failure = error instanceof AbortedError ? copyOf(error, interrupted(error.stored, state).message) : error;
      if (error.stored === false) throw failure;
      throw copyOf(failure, `${failure.message.replace(/\.$/, '')}. ${bulkAdvice(fields, options, context.args)}`);
    });
  };
  const receipt = await host.interruptible(append);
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

async function messagesIn(input: Bytes, fields: EntryFields): Promise<NewEntry[]> {
  const unit = new PendingUnit();
  for await (const lines of linesIn(input)) for (const line of lines) unit.add(entryOf(line, fields));
  const messages = unit.take().flat().map(withoutLine);
  if (messages.length === 0) throw new WrongUse('standard input is empty');
  return messages;
}

/** Returns advice on how to continue after a bulk append that may be stored. */
function bulkAdvice(fields: EntryFields, options: AppendOptions, args: readonly string[]): string {
  if ((options.expectedSeq ?? fields.expectedVersion) !== undefined)
    return 'Repeating this command is safe: its condition fails if the lines are stored.';
  // The master advises a retry with the same ids, but every run of this command generates new ones.
  const lead = `This command would append the lines again. Before you repeat it, ${WAIT_AND_CHECK}`;
  return checkAdvice(lead, fields, args);
}

/** Appends each line of standard input as an entry of its own, in order, and stops at the first failure. */
async function appendLines(fields: EntryFields, options: AppendOptions, context: Context): Promise<number> {
  // The first bytes of the input show whether it is UTF-16, which changes the advice on how to resume.
  let start = Buffer.alloc(0);
  async function* input(): Bytes {
    for await (const chunk of bytesFrom('-', context.host)) {
      if (start.length < 2) start = Buffer.concat([start, chunk.subarray(0, 2)]);
      yield chunk;
    }
  }
  const units = mapBatches(linesIn(input()), (line): InputUnit => [entryOf(line, fields)]);
  const { code } = await produce(units, context, {
    options,
    onStored: (receipts) => report(receipts, context),
    advice: (line, error) =>
      adviceFor(line, error, { fields, args: context.args, isUtf16: decoderFor(start).encoding !== 'utf-8' }),
  });
  return code;
}

function entryOf({ line, text }: Line, fields: EntryFields): InputEntry {
  const { stream, type, headers, expectedVersion } = fieldsOfLine(fields, line);
  return { line, stream, type, headers, expectedVersion, message: text };
}

interface LinesRun {
  readonly fields: EntryFields;
  readonly args: readonly string[];
  readonly isUtf16: boolean;
}

/**
 * Returns advice on how to resume after a failure. `line` is the line at which to resume, or null if that is
 * unknown.
 */
function adviceFor(line: number | null, error: RlogError, { fields, args, isUtf16 }: LinesRun): string {
  if (line === null) return checkAdvice(`Before you resume, ${WAIT_AND_CHECK}`, fields, args);
  if (fields.expectedVersion !== undefined) return checkAdvice('Before you resume, check', fields, args);
  const isBadLine = error instanceof InputError || isRefusal(error, 'too-large');
  const lead = isBadLine ? 'Fix that, then resume at that line' : 'To resume at that line';
  // On UTF-16 input, `tail` would cut inside a character and drop the byte order mark.
  const rest = isUtf16 ? `iconv -f UTF-16 -t UTF-8 FILE | tail -n +${line}` : `tail -n +${line} FILE`;
  return rerunAdvice({ lead, command: `${rest} | rlog append`, args });
}

/** Returns advice with the `rlog tail` command that shows which of the lines the log holds. */
function checkAdvice(lead: string, { stream }: EntryFields, args: readonly string[]): string {
  const filter = stream === undefined ? [] : ['--stream', stream];
  return rerunAdvice({ lead, command: 'rlog tail', args: [...filter, ...logArgsIn(args)] });
}
