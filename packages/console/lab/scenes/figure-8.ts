/**
 * Figure 8 of the Raft paper (§5.4.2): an entry of a former epoch can be on a majority of the nodes and
 * still be replaced, so it does not count as committed. The letters are the figure's; node-1 and node-2
 * are the paper's S1 and S2, node-3 is its S5.
 */
import type { Act } from '../cluster/acts';
import { acksOf, append, beginning, isEqual, isWell, lose, RECOVERY, shows } from './parts';
import type { Scene, Seen } from './scene';

const NODES = ['node-1', 'node-2', 'node-3', 'node-4', 'node-5'];
/** Long enough to cut a node off before its write is done. */
const SLOW_DISK_MS = 20_000;

const cut = (...nodes: string[]): Act[] => nodes.map((node) => ({ do: 'cut', node }));
const join = (...nodes: string[]): Act[] => nodes.map((node) => ({ do: 'join', node }));
/** Nodes that vote, and do not stand for election. */
const pause = (paused: boolean, ...nodes: string[]): Act[] =>
  nodes.map((node) => ({ do: 'faults', node, change: { paused } }));
/** The broker keeps entries for nodes that are away; the figure has no broker. */
const forget = (...nodes: string[]): Act[] => nodes.map((node) => ({ do: 'purge queue', node }));
const slow = (ms: number, node: string): Act => ({ do: 'slow disk', node, ms });

function holdersOfOld(seen: Seen): readonly string[] {
  return NODES.filter((node) => seen.messagesOf(node).includes('Old'));
}

/** A majority has Old, and no node has a record of epoch 3. */
function isOnMajority(seen: Seen): boolean {
  return (
    isEqual(holdersOfOld(seen), ['node-1', 'node-2', 'node-4']) &&
    seen.node('node-1').epoch === 3 &&
    NODES.every((node) => seen.lastEpochOf(node) < 3)
  );
}

export const FIGURE_8: Scene = {
  id: 'figure-8',
  title: 'Figure 8',
  setup: { seed: 11, nodes: 5, leaders: 'any' },
  rule: 'commit',
  steps: [
    beginning('Five nodes, each of which may lead. node-1 leads in epoch 1.'),
    {
      acts: [...cut('node-3', 'node-4', 'node-5'), append('Old', 'majority')],
      caption:
        '(a) Three nodes are cut off. The entry Old reaches node-2 only: two nodes of five have it, and its client waits.',
      forMs: 100,
      pace: 0.05,
      holds: (seen) => isEqual(holdersOfOld(seen), ['node-1', 'node-2']) && seen.outcomeOf('Old') === null,
    },
    {
      acts: [
        ...cut('node-1', 'node-2'),
        ...forget('node-3', 'node-4', 'node-5'),
        ...lose(1, 'node-4', 'node-5'),
        ...join('node-3', 'node-4', 'node-5'),
      ],
      caption:
        '(b) Now the other two are cut off, and the broker loses the backlog for the three. node-3 is elected and writes the record that starts epoch 2 (“e2 starts” in its lane). That record is lost on its way to node-4 and node-5.',
      holds: (seen) => {
        const { role, epoch } = seen.node('node-3');
        const isFirst = role === 'master' && epoch === 2 && seen.node('node-3').emptyEpoch === 2;
        return isFirst && ['node-4', 'node-5'].every((node) => seen.lastEpochOf(node) === 1);
      },
    },
    {
      acts: [
        ...cut('node-3'),
        slow(SLOW_DISK_MS, 'node-1'),
        ...lose(0, 'node-4', 'node-5'),
        ...pause(true, 'node-2', 'node-4', 'node-5'),
        ...join('node-1', 'node-2'),
      ],
      caption:
        '(c) node-3 is cut off, and node-1 and node-2 are back. node-1 stands in epoch 3. Its disk is slow now, so it will be late to write the record that starts this epoch.',
      holds: (seen) => seen.node('node-1').role === 'master' && seen.node('node-1').epoch === 3,
    },
    {
      acts: pause(false, 'node-2', 'node-4'),
      caption:
        'node-1 is elected and copies Old to node-4: a majority has it. Old is still not committed, because it is of epoch 1 and no lane has a record of epoch 3.',
      forMs: 1_000,
      holds: (seen) => isOnMajority(seen) && seen.view.commit === 0,
      without: {
        caption: 'node-1 is elected and copies Old to node-4. It counts three copies of five, and commits Old.',
        holds: (seen) => isOnMajority(seen) && seen.view.commit === 1,
      },
    },
    {
      acts: [append('Old', 'majority', { to: 'node-1' })],
      caption: 'The client retries Old with the same id. Three nodes have the entry, and the client still waits.',
      forMs: 100,
      holds: (seen) => acksOf(seen, 'Old')?.length === 3 && seen.outcomeOf('Old') === null,
      without: {
        caption: 'The client retries Old with the same id, and it is acknowledged with w=majority.',
        holds: (seen) => seen.isAcknowledged('Old'),
      },
    },
    {
      acts: [...cut('node-1', 'node-2'), ...pause(true, 'node-4'), ...join('node-3')],
      caption:
        '(d) Both are cut off again, and node-3 is elected in epoch 4. It has no entry, but its record of epoch 2 outranks Old of epoch 1.',
      holds: (seen) => seen.lastEpochOf('node-3') === 4,
    },
    {
      acts: pause(false, 'node-4', 'node-5'),
      caption: 'node-4 follows node-3 and truncates Old, although a majority had it. So a majority alone is not safe.',
      holds: (seen) =>
        seen.view.master === 'node-3' &&
        seen.node('node-3').emptyEpoch === 4 &&
        seen.view.closed === null &&
        isEqual(holdersOfOld(seen), ['node-1', 'node-2']) &&
        seen.node('node-4').cut?.from === 1,
    },
    {
      acts: [append('New', 'majority')],
      caption:
        'node-3 appends New at the seq that Old had. A majority has it, and it is of the current epoch: it is committed.',
      holds: (seen) => seen.isAcknowledged('New'),
    },
    {
      acts: [slow(0, 'node-1'), ...join('node-1', 'node-2')],
      ...RECOVERY,
      caption:
        'All nodes are back and have one log. Old is gone, and nothing was promised about it: its client was never told that it was safe.',
      holds: (seen) => isWell(seen.view) && shows(seen, ['New']) && !seen.isAcknowledged('Old'),
      without: {
        caption:
          'All nodes are back and have one log. An acknowledged entry is lost, although no disk failed: Old is in no log, and New has its seq.',
        holds: (seen) => isWell(seen.view) && shows(seen, ['New']) && seen.isAcknowledged('Old'),
      },
    },
  ],
};
