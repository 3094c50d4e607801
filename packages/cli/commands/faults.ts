/** Defines `rlog faults`, which shows and changes the faults that secondaries inject. */

import type { RlogClient } from '#client/client';
import { RefusedError, RlogError, UnreachableError } from '#client/errors';
import { defineProgram } from '#process/cli/program';
import { quantityOf } from '#process/config/quantities';
import { findNodes } from '../cluster/nodes';
import { type Context, defineCommand } from '../command-line/command';
import { changing } from '../io/interrupt';
import { EXIT, WrongUse } from '../io/outcome';

type Faults = Readonly<Record<string, number | boolean>>;

const DOUBT = 'the faults may be set on some of the nodes. Repeating the command is safe.';

export const FAULTS = defineCommand(
  defineProgram({
    does: 'Shows or sets fault injection on secondaries.',
    synopsis: ['rlog faults NODE … [NAME=VALUE …]', 'rlog faults NODE … off'],
    options: {},
    operands: { min: 0, max: Number.POSITIVE_INFINITY, rule: '' },
    notes: `Without NODE, --url must name one secondary. The node must run with FAULT_INJECTION=true, as those of
npm start do. Exit code 1: it does not.

Examples:
  rlog faults secondary-1 delayMs=5s
  rlog faults secondary-1 secondary-2 off
  rlog faults --url http://127.0.0.1:8001 failRate=0.2 dropRate=0.1`,
  }),
  async ({ operands }, context) => {
    const settings = operands.filter((text) => text.includes('='));
    const names = [...new Set(operands.filter((text) => !text.includes('=') && text !== 'off'))];
    const isOff = operands.includes('off');
    if (isOff && settings.length > 0) throw new WrongUse('give either off or NAME=VALUE');
    const change = Object.fromEntries(settings.map(settingIn));
    // With several URLs and no node name, each request might reach a different node.
    if (names.length === 0 && context.urls.length > 1) throw await whichNode('Several nodes are given', context);
    const clients = names.length === 0 ? [context.log] : await clientsOf(names, context);
    // Every node is checked before any is changed.
    const nodes = await Promise.all(clients.map(async (log) => ({ log, current: await faultsOf(log, context) })));
    const titles = ['fault', 'value'];
    const isChange = isOff || settings.length > 0;
    for (const [at, { log, current }] of nodes.entries()) {
      const set = (signal: AbortSignal): Promise<Faults> =>
        log.call('PUT', '/faults', isOff ? noneOf(current) : change, { signal });
      const faults = isChange ? await changing(context.host, DOUBT, set) : current;
      const rows = Object.entries(faults).map(([name, value]) => [name, String(value)]);
      const node = names[at] ?? '';
      if (nodes.length === 1) await context.output.table(faults, titles, rows);
      else
        await context.output.table(
          { node, ...faults },
          ['node', ...titles],
          rows.map((row) => [node, ...row]),
        );
    }
    return EXIT.done;
  },
  // The shell offers this word as a completion of the first operand.
  ['off'],
);

/** Returns a client for each named node, which talks to that node alone. */
async function clientsOf(names: readonly string[], context: Context): Promise<RlogClient[]> {
  const nodes = await findNodes(context);
  return names.map((name) => {
    // A node that does not answer may be known only by its URL, and could be the one that the user means.
    const node = nodes.find((each) => each.name === name) ?? nodes.find((each) => each.name === each.url);
    if (node === undefined) {
      const known = nodes.map((each) => each.name).join(', ');
      throw new WrongUse(`"${name}" is not a fault setting (NAME=VALUE) or a node; the nodes are ${known}`);
    }
    if (node.denial !== undefined) throw node.denial;
    if (node.health === null) throw new UnreachableError(`${name} cannot be reached: ${node.trouble}`, false);
    if (node.isBalanced) throw new RlogError(`${node.url} is a load balancer: give the URL of ${name} in --url`, false);
    return context.connect([node.url], context.retryMs);
  });
}

/**
 * Returns the node's current fault settings.
 * @throws RlogError if the node is the master, or has fault injection disabled
 */
async function faultsOf(log: RlogClient, context: Context): Promise<Faults> {
  try {
    return await log.call<Faults>('GET', '/faults');
  } catch (error) {
    if (!(error instanceof RefusedError) || error.status !== 404) throw error;
    const { node, role } = await log.health();
    if (role === 'master') throw await whichNode(`${node} is the master, and only secondaries inject faults`, context);
    throw new RlogError(`${node} has fault injection disabled: it must run with FAULT_INJECTION=true`, false, {
      cause: error,
    });
  }
}

/** Returns an error that asks the user to name a secondary, and lists those that are running. */
async function whichNode(reason: string, context: Context): Promise<RlogError> {
  const secondaries = (await findNodes(context)).filter(({ health }) => health?.role === 'secondary');
  const names = secondaries.map(({ name }) => name);
  const choice = names.length === 0 ? 'a running secondary' : `${names.join(' or ')}, as in rlog faults ${names[0]}`;
  return new RlogError(`${reason}: name ${choice}`, false);
}

function noneOf(faults: Faults): Faults {
  return Object.fromEntries(
    Object.entries(faults).map(([name, value]) => [name, typeof value === 'number' ? 0 : false]),
  );
}

/** Parses a `NAME=VALUE` operand. The node validates the name and the range of the value. */
function settingIn(text: string): [string, number | boolean] {
  const [, name = '', value = ''] = /^([A-Za-z]+)=(.*)$/.exec(text) ?? [];
  if (value === 'true' || value === 'false') return [name, value === 'true'];
  if (/^[0-9]*\.?[0-9]+$/.test(value)) return [name, Number(value)];
  const durationMs = quantityOf(value, 'ms');
  if (name.endsWith('Ms') && durationMs >= 0) return [name, durationMs];
  throw new WrongUse(
    `"${text}" is not a fault setting: write NAME=VALUE, with a number, true or false, or a duration as in delayMs=5s`,
  );
}
