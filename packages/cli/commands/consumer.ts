/** `rlog consumer`, `rlog consumers`: show and rewind the positions of consumers. */
import type { ConsumerInfo } from '#client/answers';
import { type Input, inputOfMessage } from '#client/consume/input';
import { RefusedError, UnreachableError } from '#client/errors';
import { defineProgram, selector } from '#process/cli/program';
import { streamNameFault } from '#protocol/stream';
import { type Context, defineCommand } from '../command';
import { confirmChange, YES } from '../consent';
import { rewind, rewindable, type Target } from '../consumer/rewind';
import { inputStart, lagOf, storedConsumer } from '../consumer/stored-consumer';
import { numberOrOldest } from '../entry-options';
import { EXIT, WrongUse } from '../outcome';
import { entryCount, notify } from '../output';
import { Waits } from '../waits';

const ACTIONS = ['show', 'rewind'];

export const CONSUMER = defineCommand(
  defineProgram({
    does: "Shows or rewinds a consumer's position.",
    synopsis: [
      'rlog consumer [show] NAME             its position, input and lag',
      'rlog consumer rewind NAME [--to SEQ]  makes it process entries again; asks first',
    ],
    options: {
      '--to': selector(
        'SEQ',
        'the new position: the entries after SEQ are processed again (0: all), or oldest',
        numberOrOldest(0),
      ),
      '--yes': YES,
    },
    operands: { min: 1, max: 2, rule: 'the name of one consumer is needed' },
    notes: `The position is the last seq that was processed. The lag counts the committed input after it.

A rewind fences a running instance. With "standby" it continues from the new position by itself;
any other must be restarted. Output and effects of the repeated entries happen again.
--to oldest also serves a consumer whose input was trimmed: it continues with the retained entries.

Examples:
  rlog consumer mailer --json
  rlog consumer rewind mailer --to 1000 --yes`,
  }),
  async ({ values: { '--to': to, '--yes': isSure }, operands }, context) => {
    const { action, name } = requestIn(operands);
    if (action === 'rewind') await rewindTo(to ?? 0, name, isSure, context);
    else if (to === null) await show(name, context);
    else throw new WrongUse('--to needs the action rewind');
    return EXIT.done;
  },
  ACTIONS,
);

export const CONSUMERS = defineCommand(
  defineProgram({
    does: 'Lists the consumers, with their position and lag.',
    synopsis: ['rlog consumers [options]'],
    options: {},
    notes: `Prints the name, position, input and lag, and whether an instance is active; with --json one line
for each consumer. A lag such as <=500 is an upper bound, which rlog consumer NAME counts further.
"trimmed": unprocessed input may be gone. "?": unknown.
A consumer whose entries are all trimmed is not listed.

Example:
  rlog consumers --json`,
  }),
  async (_, context) => {
    const { host, output } = context;
    const consumers = await consumersAtBestNode(context);
    const rows = consumers.map(cellsOf);
    if (output.isJson) await host.write(consumers.map((each) => output.rowText(each, [])).join(''));
    else if (rows.length > 0) await output.table(null, ['consumer', 'position', 'input', 'lag', 'active'], rows);
    if (rows.length === 0) notify(context, 'no consumer has a retained entry');
    return EXIT.done;
  },
);

/** Only the master knows which consumers are active, but any node knows the rest. */
async function consumersAtBestNode(context: Context): Promise<ConsumerInfo[]> {
  const { host, log } = context;
  const onProgress = (left: number): void => host.progress(`rlog: searching ${entryCount(left)} for consumers`);
  try {
    return await log.consumers({ linearizable: true, onProgress });
  } catch (error) {
    if (!(error instanceof UnreachableError || (error instanceof RefusedError && error.status === 503))) throw error;
    const consumers = await log.consumers({ onProgress });
    notify(context, 'no master with a quorum answers, so this list may be outdated');
    return consumers;
  }
}

function cellsOf({ name, position, input, lag, lagExact, trimmed, active }: ConsumerInfo): (string | number)[] {
  const lagText = trimmed ? 'trimmed' : `${lagExact ? '' : '<='}${lag}`;
  return [
    name,
    position,
    input === null ? '?' : inputText(input),
    lagText,
    active === null ? '?' : active ? 'yes' : 'no',
  ];
}

function requestIn([first = '', second]: readonly string[]): { readonly action: string; readonly name: string } {
  if (second === undefined && ACTIONS.includes(first)) throw new WrongUse('the name of a consumer is needed');
  const [action, name] = second === undefined ? ['show', first] : [first, second];
  if (!ACTIONS.includes(action)) throw new WrongUse(`"${action}" is not one of ${ACTIONS.join(', ')}`);
  const fault = streamNameFault(name);
  if (fault !== null) throw new WrongUse(`the name of a consumer ${fault}`);
  return { action, name };
}

async function show(name: string, { log, output }: Context): Promise<void> {
  const { position, message } = await storedConsumer(log, name);
  const input = message === null ? null : inputOfMessage(message);
  const start = input && (await inputStart(log, input, position));
  const lag = input && start?.isLost === false ? await lagOf(log, input, start.from) : null;
  const trimmed = start?.isLost ?? null;
  const lagText = lag === null ? (trimmed ? 'trimmed' : '?') : `${lag.entries}${lag.isExact ? '' : '+'}`;
  await output.table(
    { consumer: name, position, input, lag: lag?.entries ?? null, lagExact: lag?.isExact ?? false, trimmed },
    ['consumer', 'position', 'input', 'lag'],
    [[name, position, input === null ? '? (its last entry was trimmed)' : inputText(input), lagText]],
  );
}

function inputText({ stream, prefix, types = [] }: Input): string {
  const flags = [
    stream && `--stream ${stream}`,
    prefix && `--prefix ${prefix}`,
    ...types.map((type) => `--type ${type}`),
  ];
  return flags.filter(Boolean).join(' ') || 'the whole log';
}

async function rewindTo(target: Target, name: string, isSure: boolean, context: Context): Promise<void> {
  const { log, output } = context;
  if (!isSure) {
    const { position, to } = await rewindable(log, name, target);
    const effect = `This rewinds ${name} from position ${position} to ${to}: its output and effects happen again.`;
    await confirmChange(effect, name, context);
  }
  const { position: to, previous } = await new Waits(context).explained(rewind(log, name, target));
  const sentence = `${name} was rewound from position ${previous}, and continues with entry ${to + 1}.`;
  await output.row({ consumer: name, position: to, previous }, [name, to], sentence);
}
