/**
 * Defines `rlog status`, which prints a row for each node. A row combines the node's own health with what the
 * master knows about that node.
 */

import { pause } from '#client/transport/retries';
import { defineProgram, flag } from '#process/cli/program';
import { exitCodeIfNoneAnswers, findNodes, type KnownSecondary, type SeenNode, secondariesOf } from '../cluster/nodes';
import { type Context, defineCommand } from '../command-line/command';
import { EXIT } from '../io/outcome';

const WATCH_MS = 1_000;
/** The ANSI sequence that moves the cursor home and clears the screen. */
const CLEAR = '\u001b[H\u001b[2J';
const TITLES = ['node', 'role', 'state', 'head', 'commit', 'lag', 'exposed', 'queue(batches)', 'url'];

export const STATUS = defineCommand(
  defineProgram({
    does: 'Shows the role, state, commit position and lag of each node.',
    synopsis: ['rlog status [--watch] [options]'],
    options: { '--watch': flag('refresh every second') },
    notes: `Asks the given nodes, the master and all members. "exposed" counts entries that are not on a
majority yet, and "lag" the entries that a node is missing. "queue" counts the batches, of one or more
entries each, that recently waited at the broker (needs MANAGEMENT_URL). "?" is unknown.
Exit codes: 1 every running node refuses the token; 4 no node answers.

Example:
  rlog status --watch --url http://127.0.0.1:8000,http://127.0.0.1:8001`,
  }),
  async ({ values }, context) => {
    const { host, output } = context;
    for (;;) {
      const nodes = await findNodes(context);
      if (values['--watch'] && host.isTerminal && !output.isJson) await host.write(CLEAR);
      await show(nodes, context);
      if (!values['--watch']) {
        const noHealthCode = exitCodeIfNoneAnswers(nodes);
        return noHealthCode ?? EXIT.done;
      }
      await pause(WATCH_MS, host.signal);
      if (host.signal.aborted) return EXIT.done;
    }
  },
);

async function show(nodes: readonly SeenNode[], { output }: Context): Promise<void> {
  const mastersList = secondariesOf(nodes);
  const rows = nodes.map((node) =>
    rowOf(
      node,
      mastersList.find(({ id }) => id === node.name),
    ),
  );
  const value = nodes.map(({ name, url, health, trouble, denial }) => ({
    node: name,
    url,
    ...(health === null ? { status: absenceOf(denial), error: trouble } : health),
  }));
  await output.table(value, TITLES, rows);
}

/**
 * Returns the state to show for a node whose health could not be fetched. `denial` is set if the node runs
 * but has refused the token.
 */
function absenceOf(denial: SeenNode['denial']): string {
  return denial === undefined ? 'unreachable' : 'refused';
}

function rowOf(node: SeenNode, atMaster: KnownSecondary | undefined): (string | number)[] {
  const { name, url, health, trouble, denial } = node;
  const queue = atMaster?.queue?.messages ?? '-';
  // A stopped or disconnected node cannot know its own lag. So the master's figure is preferred, unless the
  // master considers the node healthy.
  const lagAtMaster = atMaster?.status === 'Unknown' ? undefined : atMaster?.lag;
  if (health === null) return [name, '-', absenceOf(denial), '-', '-', lagAtMaster ?? '?', '-', queue, trouble];
  const { role, status, head, applied, commit, lag: ownLag, exposure } = health;
  const exposed = (exposure as { readonly belowMajority?: number } | undefined)?.belowMajority;
  const [preferredLag, fallbackLag] = atMaster?.status === 'Healthy' ? [ownLag, lagAtMaster] : [lagAtMaster, ownLag];
  const shownLag = role === 'master' ? '-' : numberOr('?', preferredLag ?? fallbackLag);
  return [
    name,
    role,
    status,
    numberOr('?', applied ?? head),
    numberOr('-', commit),
    shownLag,
    exposed ?? '-',
    queue,
    url,
  ];
}

function numberOr(otherwise: string, value: unknown): string | number {
  return typeof value === 'number' ? value : otherwise;
}
