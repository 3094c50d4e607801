/**
 * Defines `rlog stop`, `start`, `pause` and `resume`. They control the nodes of a local cluster through the
 * API of its launcher, which is the process of `rlog up` or `npm start`.
 */

import { defineProgram, option } from '#process/cli/program';
import type { LaunchedNode, NodeAction } from '#process/launcher-api';
import { textField } from '#process/setting-fields';
import { capitalLabel } from '#protocol/node-label';
import { LauncherClient } from '../cluster/launcher';
import { type Command, defineLocal } from '../command-line/command';
import { changing } from '../io/interrupt';
import { EXIT } from '../io/outcome';

const DATA = option('DIR', "the cluster's data folder (./data)", textField(null), { variable: 'RLOG_DATA' });
const NOTES = 'For a cluster that rlog up or npm start runs on this machine. Exit code 4: there is none.';

interface Definition {
  readonly does: string;
  readonly synopsis: string;
  readonly example: string;
  /**
   * The default for a user who names no node: the command applies to all nodes in `state`, and prints the
   * text in `none` if no node is in that state. Without this field, the user must name a node.
   */
  readonly unnamed?: { readonly state: LaunchedNode['state']; readonly none: string };
}

function defineControl(action: NodeAction, definition: Definition): Command {
  const { does, synopsis, example, unnamed } = definition;
  const program = defineProgram({
    does,
    synopsis: [synopsis],
    options: { '--data': DATA },
    operands: { min: unnamed === undefined ? 1 : 0, max: 64, rule: 'the name of a node is needed' },
    notes: `${NOTES}\n\nExample:\n  ${example}`,
  });
  return defineLocal(program, async ({ values, operands }, { host, output }) => {
    const launcher = await LauncherClient.find(values['--data']);
    const isMeant = ({ state }: LaunchedNode) => state === unnamed?.state;
    const names = operands.length > 0 ? operands : (await launcher.nodes()).filter(isMeant).map(({ id }) => id);
    if (names.length === 0 && unnamed !== undefined) await output.say(unnamed.none);
    // The successful changes are printed even if the request for another node fails.
    const results = await changing(host, `${names.join(', ')} may still ${action}. To check, run rlog status.`, () =>
      Promise.allSettled(names.map((name) => launcher.tell(name, action))),
    );
    for (const result of results) {
      if (result.status === 'rejected') continue;
      const node = result.value;
      const pid = node.pid === null ? [] : [`pid ${node.pid}`];
      await output.row(
        node,
        [node.id, node.state, ...pid],
        `${[`${capitalLabel(node.id)} is ${node.state}`, ...pid].join(', ')}.`,
      );
    }
    const failure = results.find((result) => result.status === 'rejected');
    if (failure !== undefined) throw failure.reason;
    return EXIT.done;
  });
}

export const STOP = defineControl('stop', {
  does: 'Shuts down nodes of the local cluster gracefully.',
  synopsis: 'rlog stop NODE … [--data DIR]',
  example: 'rlog stop secondary-1',
});

export const START = defineControl('start', {
  does: 'Restarts stopped nodes of the local cluster.',
  synopsis: 'rlog start [NODE …] [--data DIR]      without NODE: all that are down',
  example: 'rlog start secondary-1',
  unnamed: { state: 'stopped', none: 'No node is down.' },
});

export const PAUSE = defineControl('pause', {
  does: 'Suspends nodes of the local cluster, to simulate a hang.',
  synopsis: 'rlog pause NODE … [--data DIR]',
  example: 'rlog pause master',
});

export const RESUME = defineControl('resume', {
  does: 'Resumes paused nodes of the local cluster.',
  synopsis: 'rlog resume [NODE …] [--data DIR]     without NODE: all paused nodes',
  example: 'rlog resume master',
  unnamed: { state: 'paused', none: 'No node is paused.' },
});
