/**
 * Defines `rlog await`, which waits until an entry meets a write concern, and `rlog history`, which shows the
 * timeline of an entry's replication.
 */
import { defineProgram } from '#process/cli/program';
import { Waits } from '../cluster/waits';
import { CONCERN, defineCommand, given } from '../command-line/command';
import { entryIn, IDENTITY } from '../command-line/entry-ref';
import { EXIT } from '../io/outcome';

export const AWAIT = defineCommand(
  defineProgram({
    does: 'Waits until an entry meets a write concern.',
    synopsis: ['rlog await SEQ [--w W] [options]'],
    options: { ...CONCERN, ...IDENTITY },
    operands: { min: 1, max: 1, rule: 'the seq of an entry is needed' },
    notes: `Without --w it waits for a majority. A failover can give the seq of an uncommitted entry to another
entry, so pass the id or epoch that rlog append --json printed. Exit code 1: timed out, or the entry
was lost.

Example:
  rlog await 7 --id order-18 --w all --timeout 5000`,
  }),
  async ({ values, operands }, context) => {
    const { log, output } = context;
    const { seq, entry } = entryIn(operands[0] ?? '', values);
    const wait = log.waitFor(entry, given({ w: values['--w'], timeoutMs: values['--timeout'] }));
    const held = await new Waits(context).explained(wait, { seq });
    const state = held.committed ? 'committed' : 'not committed';
    const sentence = `Entry ${held.seq} is ${state}, and on ${held.acks.join(', ')}.`;
    await output.row(held, [held.seq, held.acks.join(','), state], sentence);
    return EXIT.done;
  },
);

/** The sort key of a step that has no time yet, which puts it after all other steps. */
const NOT_YET = Number.MAX_SAFE_INTEGER;

export const HISTORY = defineCommand(
  defineProgram({
    does: 'Shows the replication timeline of an entry, in milliseconds.',
    synopsis: ['rlog history SEQ [options]'],
    options: IDENTITY,
    operands: { min: 1, max: 1, rule: 'the seq of an entry is needed' },
    notes: 'Exit code 1: there is no such entry, or its history is no longer kept.\n\nExample:\n  rlog history 7',
  }),
  async ({ values, operands }, { host, log, output }) => {
    const { seq, entry } = entryIn(operands[0] ?? '', values);
    const history = await log.history(entry);
    if (history === null) {
      host.printToStderr(`rlog: there is no entry ${seq}, or its history is no longer kept`);
      return EXIT.refused;
    }
    const { acks, storedMs, publishedMs, confirmedMs, committedMs, receivedAt } = history;
    const steps: (readonly [string, unknown])[] = [
      ['published', publishedMs],
      ['stored', storedMs],
      ['confirmed', confirmedMs],
      ...acks.map(({ node, ms }) => [`held by ${node}`, ms] as const),
      ['committed', committedMs],
    ];
    const rows = steps
      .map(([step, ms]) => ({ step, ms: typeof ms === 'number' ? ms : null }))
      .sort((a, b) => (a.ms ?? NOT_YET) - (b.ms ?? NOT_YET))
      .map(({ step, ms }) => [step, ms ?? '-']);
    await output.table(history, ['step', 'ms'], [[`received at ${receivedAt}`, 0], ...rows]);
    return EXIT.done;
  },
);
