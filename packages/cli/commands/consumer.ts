/**
 * Defines `rlog consumer`, which shows, rewinds or retires one consumer, and `rlog consumers`, which lists
 * them all. The modules in ../consumer read and change what the log stores for a consumer.
 */
import type { ConsumerInfo } from '#client/answers';
import type { RlogClient } from '#client/client';
import { declarationOf } from '#client/consume/declaration';
import { type StoredInput, storedForm } from '#client/consume/input';
import { defineProgram, selector } from '#process/cli/program';
import { type ConsumerInput, prefixesOf } from '#protocol/consumer-input';
import { streamNameFault } from '#protocol/stream';
import { requireMaster } from '../cluster/await-master';
import { Waits } from '../cluster/waits';
import { type Context, defineCommand } from '../command-line/command';
import { confirmChange, YES } from '../command-line/consent';
import { numberOrOldest } from '../command-line/entry-options';
import { COMMITTED_READ_OPTIONS, doubtOf, readyMode } from '../command-line/read-mode';
import { timeField } from '../command-line/time-option';
import { retire } from '../consumer/retire';
import { resolveTarget, rewind, rewindable, type Target } from '../consumer/rewind';
import { countedConsumer, inputStart, type StoredConsumer, storedConsumer } from '../consumer/stored-consumer';
import { changing } from '../io/interrupt';
import { EXIT, WrongUse } from '../io/outcome';
import { entryCount, notify } from '../io/output';

const ACTIONS = ['show', 'rewind', 'retire'];

export const CONSUMER = defineCommand(
  defineProgram({
    does: 'Shows, rewinds or retires a consumer.',
    synopsis: [
      'rlog consumer [show] NAME             its position, input and lag',
      'rlog consumer rewind NAME [--to SEQ]  makes it process entries again; asks first',
      'rlog consumer retire NAME             takes an inactive one off the list until it runs again',
    ],
    options: {
      '--to': selector(
        'SEQ',
        'the new position: the entries after SEQ are processed again (0: all), or oldest',
        numberOrOldest(0),
      ),
      '--to-time': selector('TIME', 'in place of --to: a time (ISO 8601 with a zone), or an age such as 2h', timeField),
      '--yes': YES,
    },
    operands: { min: 1, max: 2, rule: 'the name of one consumer is needed' },
    notes: `The position is the last seq that was processed. The lag counts the committed input after it.
It is "?" for a retired consumer, and for a token that may not read the input.

A rewind fences a running instance. With "standby" it continues from the new position by itself;
any other must be restarted. Output and effects of the repeated entries happen again.
--to oldest also serves a consumer whose input was trimmed: it continues with the retained entries.
--to-time repeats the entries from that time on. A rewind never moves the position forward.

Examples:
  rlog consumer mailer --json
  rlog consumer rewind mailer --to 1000 --yes
  rlog consumer rewind mailer --to-time 2h`,
  }),
  async ({ values: { '--to': to, '--to-time': time, '--yes': isSure }, operands }, context) => {
    const { action, name } = requestIn(operands);
    if (to !== null && time !== null) throw new WrongUse('--to and --to-time are mutually exclusive');
    if (action !== 'rewind' && (to ?? time) !== null)
      throw new WrongUse(`${time === null ? '--to' : '--to-time'} needs the action rewind`);
    await requireMaster('rlog consumers --allow-stale shows the positions without a master', context);
    if (action === 'rewind') await rewindTo(time ?? to ?? 0, name, isSure, context);
    else await (action === 'retire' ? retireNow : show)(name, context);
    return EXIT.done;
  },
  ACTIONS,
);

export const CONSUMERS = defineCommand(
  defineProgram({
    does: 'Lists the consumers, with their position and lag.',
    synopsis: ['rlog consumers [options]'],
    options: COMMITTED_READ_OPTIONS,
    notes: `Prints the name, position, input and lag, whether an instance is active, and how long the oldest
unhandled entry has waited; with --json one line for each consumer.
A lag such as <=500 is an upper bound, which rlog consumer NAME counts further.
"trimmed": unprocessed input may be gone. "?": unknown. Only the master knows who is active.
Retired and purged consumers are not listed.

Example:
  rlog consumers --json`,
  }),
  async ({ values }, context) => {
    const { host, log, output } = context;
    const mode = await readyMode(values, context);
    const onProgress = (left: number): void => host.progress(`rlog: searching ${entryCount(left)} for consumers`);
    const consumers = await log.consumers({ ...mode, onProgress });
    const rows = consumers.map(cellsOf);
    if (output.isJson) await host.write(consumers.map((each) => output.rowText(each, [])).join(''));
    else if (rows.length > 0)
      await output.table(null, ['consumer', 'position', 'input', 'lag', 'active', 'waiting'], rows);
    if (rows.length === 0) notify(context, `no consumer is listed${doubtOf(mode)}`);
    return EXIT.done;
  },
);

function cellsOf(consumer: ConsumerInfo): (string | number)[] {
  const { name, position, input, trimmed, active, waitingMs } = consumer;
  const activeText = active ? 'yes' : 'no';
  return [
    name,
    position,
    input === null ? '?' : inputText(input),
    trimmed ? 'trimmed' : lagText(consumer),
    active === null ? '?' : activeText,
    ageText(waitingMs),
  ];
}

function ageText(ms: number | null = null): string {
  if (ms === null) return '?';
  const seconds = Math.floor(ms / 1_000);
  if (seconds < 120) return `${seconds}s`;
  return seconds < 7_200 ? `${Math.floor(seconds / 60)}m` : `${Math.floor(seconds / 3_600)}h`;
}

async function retireNow(name: string, context: Context): Promise<void> {
  const doubt = `${name} may be retired, now or later. To check, run rlog consumers.`;
  const position = await changing(context.host, doubt, () => new Waits(context).explained(retire(context.log, name)));
  const sentence = `${name} is retired. If it runs again, it continues from position ${position}.`;
  await context.output.row({ consumer: name, position, retired: true }, [name, position], sentence);
}

/** Parses the operands `[ACTION] NAME`. The default action is `show`. */
function requestIn([first = '', second]: readonly string[]): { readonly action: string; readonly name: string } {
  if (second === undefined && ACTIONS.includes(first)) throw new WrongUse('the name of a consumer is needed');
  const [action, name] = second === undefined ? ['show', first] : [first, second];
  if (!ACTIONS.includes(action)) throw new WrongUse(`"${action}" is not one of ${ACTIONS.join(', ')}`);
  const fault = streamNameFault(name);
  if (fault !== null) throw new WrongUse(`the name of a consumer ${fault}`);
  return { action, name };
}

/**
 * Prints a consumer's position, input and lag. The lag is unknown (null) if the master does not list the
 * consumer for this caller, or if its input is unknown or may have been trimmed.
 */
async function show(name: string, context: Context): Promise<void> {
  const { log, output } = context;
  const stored = await storedConsumer(log, name);
  const listed = await countedConsumer(log, name);
  if (listed === null) notify(context, `the lag is unknown: ${name} is retired, or this token may not read its input`);
  const { position, input, trimmed } = listed ?? (await unlisted(log, stored));
  const counted = input === null || trimmed ? null : listed;
  const { lag = null, lagExact = false, waitingMs = null } = counted ?? {};
  await output.table(
    { consumer: name, position, input, lag, lagExact, trimmed, waitingMs },
    ['consumer', 'position', 'input', 'lag', 'waiting'],
    [
      [
        name,
        position,
        input === null ? '? (its last entry was trimmed)' : inputText(input),
        trimmed ? 'trimmed' : lagText(counted),
        ageText(waitingMs),
      ],
    ],
  );
}

/** Describes a consumer from its own stream alone. `trimmed` is null if its input is unknown. */
async function unlisted(
  log: RlogClient,
  { position, message }: StoredConsumer,
): Promise<{ readonly position: number; readonly input: StoredInput | null; readonly trimmed: boolean | null }> {
  if (message === null) return { position, input: null, trimmed: null };
  const { input } = declarationOf(message);
  return { position, input: storedForm(input), trimmed: (await inputStart(log, input, position)).isLost };
}

function lagText(consumer: ConsumerInfo | null): string {
  return consumer === null ? '?' : `${consumer.lagExact ? '' : '<='}${consumer.lag}`;
}

/** Describes a consumer's input by the command-line options that would select it. */
function inputText(input: ConsumerInput): string {
  const { stream, types = [] } = input;
  const flags = [
    stream && `--stream ${stream}`,
    ...prefixesOf(input).map((prefix) => `--prefix ${prefix}`),
    ...types.map((type) => `--type ${type}`),
  ];
  return flags.filter(Boolean).join(' ') || 'the whole log';
}

async function rewindTo(asked: Target | Date, name: string, isSure: boolean, context: Context): Promise<void> {
  const { log, output } = context;
  const target = await resolveTarget(log, name, asked);
  // The target is `{ idleAt }` instead of a seq or `oldest` if the request lies beyond the stored position,
  // and no input follows that position.
  const hasNothingToRepeat = typeof target === 'object';
  if (hasNothingToRepeat) {
    const { idleAt } = target;
    notify(context, `there is nothing to repeat: ${name} has had no input after entry ${idleAt}`);
    const unchanged = { consumer: name, position: idleAt, previous: idleAt };
    return output.row(unchanged, [name, idleAt], `${name} stays at position ${idleAt}.`);
  }
  if (!isSure) {
    const { position, to } = await rewindable(log, name, target);
    const effect = `This rewinds ${name} from position ${position} to ${to}: its output and effects happen again.`;
    await confirmChange(effect, name, context);
  }
  const doubt = `${name} may be fenced or rewound, now or later. To check, run rlog consumer ${name}.`;
  const rewound = await changing(context.host, doubt, () => new Waits(context).explained(rewind(log, name, target)));
  const { position: to, previous, isInputKnown } = rewound;
  // A consumer's position entries also record which input it reads. If the last one was trimmed and the input
  // cannot be learnt from the master, the rewind cannot carry it over.
  if (!isInputKnown)
    notify(
      context,
      `the input of ${name} was trimmed with its last entry, and the master lacks it or this token may not read it: until ${name} commits again, its input and lag are shown for the whole log`,
    );
  const sentence = `${name} was rewound from position ${previous}, and continues with entry ${to + 1}.`;
  await output.row({ consumer: name, position: to, previous }, [name, to], sentence);
}
