/**
 * Defines `rlog members`, which lists, adds and removes members, and transfers leadership. It also predicts
 * the effect of losing nodes (`what-if`), and has an alias of `rlog force`.
 */

import type { Member } from '#client/answers';
import type { WhatIf } from '#master/core/members/what-if';
import { defineProgram } from '#process/cli/program';
import { capitalLabel, nodeLabel } from '#protocol/node-label';
import { Waits } from '../cluster/waits';
import { type Context, defineCommand } from '../command-line/command';
import { confirmChange, YES } from '../command-line/consent';
import { changing } from '../io/interrupt';
import { EXIT, WrongUse } from '../io/outcome';
import { forceLog, showPlan } from './force';

const PROGRAM = defineProgram({
  does: 'Lists or changes the members, or transfers leadership.',
  synopsis: [
    'rlog members                      the members other than the current master',
    'rlog members add NODE             adds a new or previously removed node',
    'rlog members remove NODE          removes a node and deletes its queue; asks first',
    'rlog members transfer [NODE]      transfers leadership; by default to the most up-to-date node',
    'rlog members what-if NODE[,NODE]  shows the effect of losing these nodes now',
    'rlog members force [LOG]          rlog force LOG ("new": --new); without LOG, --dry-run',
  ],
  options: { '--yes': YES },
  operands: { min: 0, max: 2, rule: 'an action and a node at most' },
  notes: `To recover from the permanent loss of a quorum, see docs/operations/recovery.md.

Examples:
  rlog members what-if secondary-1,secondary-2
  rlog members transfer secondary-1
  rlog members remove secondary-2 --yes
  rlog members add secondary-3`,
});

type Action = (node: string | undefined, context: Context, isSure: boolean) => Promise<void>;

const ACTIONS: Readonly<Record<string, Action>> = {
  list: async (_, { log, output }) => {
    const members = await log.members();
    const rows = members.map(({ id, status, voter, acked, lag }) => [
      id,
      status,
      voter ? 'voter' : '-',
      acked ?? '?',
      lag ?? '?',
    ]);
    await output.table(members, ['node', 'state', 'vote', 'acked', 'lag'], rows);
  },
  add: async (node, context) => {
    const { log, output, host } = context;
    const member = await changeMembers(`${nodeLabel(required(node))} may be added`, context, (signal) =>
      log.call<Member>('POST', '/members', { id: node }, { signal }),
    );
    await output.row(member, [required(node), 'is a member'], `${capitalLabel(required(node))} is a member.`);
    if (member.lastSeenMs === null)
      host.printToStderr(
        `The master has had no heartbeat from ${nodeLabel(required(node))} yet. Until it runs, appends with w=all wait for it.`,
      );
  },
  remove: async (node, context, isSure) => {
    const { log, output } = context;
    const loss = `This removes ${nodeLabel(required(node))}: its queue is deleted, and it no longer counts toward a quorum.`;
    if (!isSure) await confirmChange(loss, required(node), context);
    await changeMembers(`${nodeLabel(required(node))} may be removed`, context, (signal) =>
      log.call('DELETE', `/members/${encodeURIComponent(required(node))}`, undefined, { signal }),
    );
    await output.row(
      { id: node, removed: true },
      [required(node), 'is no member any more'],
      `${capitalLabel(required(node))} was removed.`,
    );
  },
  transfer: async (node, { host, log, output }) => {
    const doubt = 'the leadership may be transferred, now or later. To check, run rlog status.';
    const { master, url } = await changing(host, doubt, (signal) => log.transfer(node, { signal }));
    await output.row(
      { master, url },
      [master, 'is the master', url ?? ''],
      `${capitalLabel(master)} is the master${url ? `: ${url}` : ''}.`,
    );
  },
  'what-if': async (nodes, { log, output }) => {
    const found = await log.call<WhatIf>('GET', `/members/what-if?lose=${encodeURIComponent(required(nodes))}`);
    const { canElect, canCommit, writable, atRisk, why } = found;
    const lost = atRisk === null ? 'none' : `${atRisk.count}, from ${atRisk.from} to ${atRisk.to}`;
    const verdicts = { 'can elect a master': canElect, 'can commit': canCommit, 'accepts appends': writable };
    const rows = Object.entries(verdicts).map(([what, is]) => [what, is ? 'yes' : 'no']);
    await output.table(found, ['', ''], [...rows, ['entries at risk', lost], ['why', why]]);
  },
  force: (name, context, isSure) =>
    name === undefined ? showPlan(false, context) : forceLog({ name, isSure }, context),
};

const WORDS = Object.keys(ACTIONS);

export const MEMBERS = defineCommand(
  PROGRAM,
  async ({ values, operands: [name = 'list', node] }, context) => {
    const action = Object.hasOwn(ACTIONS, name) ? ACTIONS[name] : undefined;
    if (action === undefined) throw new WrongUse(`"${name}" is not one of ${WORDS.join(', ')}`);
    await action(node, context, values['--yes']);
    return EXIT.done;
  },
  WORDS,
);

/** Awaits a change of the members. `doubt` says what may happen if the command is interrupted. */
function changeMembers<Result>(
  doubt: string,
  context: Context,
  change: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  return changing(context.host, `${doubt}, now or later. To check, run rlog members.`, (signal) =>
    new Waits(context).changed(change(signal)),
  );
}

function required(node: string | undefined): string {
  if (node === undefined) throw new WrongUse('the name of a node is needed');
  return node;
}
