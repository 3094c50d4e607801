/** `rlog faults`: shows and changes the faults that a secondary injects. */

import { RefusedError, RlogError } from '#client/errors';
import { defineProgram } from '#process/cli/program';
import { type Context, defineCommand } from '../command';
import { findNodes } from '../nodes';
import { EXIT, WrongUse } from '../outcome';

type Faults = Readonly<Record<string, number | boolean>>;

export const FAULTS = defineCommand(
  defineProgram({
    does: 'Shows or sets fault injection on a secondary.',
    synopsis: ['rlog faults --url URL [NAME=VALUE …]', 'rlog faults --url URL off'],
    options: {},
    operands: { min: 0, max: 20, rule: 'each fault once' },
    notes: `The node must run with FAULT_INJECTION=true, as those of npm start do. Exit code 1: it does not.

Examples:
  rlog faults --url http://127.0.0.1:8001 delayMs=5000
  rlog faults --url http://127.0.0.1:8001 failRate=0.2 dropRate=0.1`,
  }),
  async ({ operands }, context) => {
    const { log, output } = context;
    const now = await faultsNow(context);
    const change = operands.length === 1 && operands[0] === 'off' ? noneOf(now) : changeIn(operands);
    const faults = operands.length === 0 ? now : await log.call<Faults>('PUT', '/faults', change);
    const rows = Object.entries(faults).map(([name, value]) => [name, String(value)]);
    await output.table(faults, ['fault', 'value'], rows);
    return EXIT.done;
  },
);

/** @throws RlogError that names the secondaries, where it is not one secondary that is asked */
async function faultsNow(context: Context): Promise<Faults> {
  // Of several nodes, another one may answer each time.
  if (context.urls.length > 1) throw await whichNode('Faults are set on one node at a time', context);
  try {
    return await context.log.call<Faults>('GET', '/faults');
  } catch (error) {
    if (!(error instanceof RefusedError) || error.status !== 404) throw error;
    const { node, role } = await context.log.health();
    if (role === 'master') throw await whichNode(`${node} is the master, and only secondaries inject faults`, context);
    throw new RlogError(`${node} has fault injection disabled: it must run with FAULT_INJECTION=true`, false, {
      cause: error,
    });
  }
}

async function whichNode(reason: string, context: Context): Promise<RlogError> {
  const secondaries = (await findNodes(context)).filter(({ health }) => health?.role === 'secondary');
  const choices = secondaries.map(({ name, url }) => `--url ${url} (${name})`).join(' or ');
  return new RlogError(`${reason}: add ${choices || '--url with the address of one'}`, false);
}

function noneOf(faults: Faults): Faults {
  return Object.fromEntries(
    Object.entries(faults).map(([name, value]) => [name, typeof value === 'number' ? 0 : false]),
  );
}

/** The node checks names and ranges. */
function changeIn(operands: readonly string[]): Faults {
  const pairs = operands.map((text) => {
    const [, name, value] = /^([A-Za-z]+)=(true|false|[0-9]+(?:\.[0-9]+)?)$/.exec(text) ?? [];
    if (name === undefined || value === undefined)
      throw new WrongUse(`"${text}" is not a fault setting: write NAME=VALUE, with a number, true or false`);
    return [name, JSON.parse(value) as number | boolean] as const;
  });
  return Object.fromEntries(pairs);
}
