/**
 * Defines the scene of figure 8 in the Raft paper (§5.4.2). An entry of a former epoch can be on a majority
 * of the nodes and still be replaced, so it does not count as committed.
 *
 * Each step performs its `acts`, and runs until `holds` finds its caption true and `forMs` has passed
 * (scene.ts). The user can remove the commit rule that the scene teaches. A step's `without` then replaces
 * its caption and check. A node's `emptyEpoch` is the newest epoch in its log if that epoch has no entry yet.
 *
 * The figure's (a) to (d) begin at steps 2, 3, 4 and 7, counted from 1. node-1 and node-2 are the paper's S1
 * and S2, and node-3 is its S5. The captions do not assume that the reader knows the paper.
 */
import type { Act } from '../cluster/acts';
import { acksOf, append, beginning, holdsExactly, isEqual, isQuiet, isWell, RECOVERY, setDropRate } from './parts';
import type { Scene, Seen } from './scene';

const NODES = ['node-1', 'node-2', 'node-3', 'node-4', 'node-5'];
/** A disk delay that is long enough to cut a node off before its write is done. */
const SLOW_DISK_MS = 20_000;

/**
 * The options of the steps during and between the elections. They skip slow motion, in which the votes among
 * five nodes would take 20 s. Only the result of an election matters here.
 */
const ELECTION = { skipsSlowMotion: true } as const;

const cut = (...nodes: string[]): Act[] => nodes.map((node) => ({ do: 'cut', node }));
const join = (...nodes: string[]): Act[] => nodes.map((node) => ({ do: 'join', node }));
/**
 * Pauses or resumes these nodes. A paused node votes, but takes no entries and does not stand for election.
 */
const pause = (paused: boolean, ...nodes: string[]): Act[] =>
  nodes.map((node) => ({ do: 'faults', node, change: { paused } }));
/**
 * Purges these nodes' queues. The broker would keep entries for absent nodes, but the figure has no broker.
 */
const purgeQueues = (...nodes: string[]): Act[] => nodes.map((node) => ({ do: 'purge queue', node }));
const slow = (ms: number, node: string): Act => ({ do: 'slow disk', node, ms });

function holdersOfOld(seen: Seen): readonly string[] {
  return NODES.filter((node) => seen.messagesOf(node).includes('Old'));
}

/** A majority has Old, and no node has a record of epoch 3. */
function isOldOnMajority(seen: Seen): boolean {
  return (
    isEqual(holdersOfOld(seen), ['node-1', 'node-2', 'node-4']) &&
    seen.node('node-1').epoch === 3 &&
    NODES.every((node) => seen.lastEpochOf(node) < 3 && seen.node(node).state !== 'stopped')
  );
}

/** node-3 leads in epoch 4 and accepts appends (`closed` is null), and node-4 has truncated Old. */
function isOldTruncated(seen: Seen): boolean {
  return (
    seen.view.master === 'node-3' &&
    seen.node('node-3').emptyEpoch === 4 &&
    seen.view.closed === null &&
    isEqual(holdersOfOld(seen), ['node-1', 'node-2']) &&
    seen.node('node-4').truncated?.from === 1 &&
    isQuiet(seen)
  );
}

export const FIGURE_8: Scene = {
  id: 'figure-8',
  title: 'Figure 8',
  setup: { seed: 11, nodes: 5, leaders: 'any' },
  rule: 'commit',
  steps: [
    beginning(
      'Is an entry safe once a majority has it? Not always. Here are five nodes, each of which may lead. Every election starts a new epoch, and node-1 leads in epoch 1.',
    ),
    {
      acts: [...cut('node-3', 'node-4', 'node-5'), append('Old', 'majority')],
      caption:
        'Three nodes are cut off. node-1 appends Old, which reaches only node-2. Two of five nodes are no majority, so the client waits.',
      forMs: 100,
      pace: 0.05,
      holds: (seen) => isEqual(holdersOfOld(seen), ['node-1', 'node-2']) && seen.outcomeOf('Old') === null,
    },
    {
      acts: [
        ...cut('node-1', 'node-2'),
        ...purgeQueues('node-3', 'node-4', 'node-5'),
        // These nodes lose every batch, until the next step resets the rate to 0. They still vote.
        ...setDropRate(1, 'node-4', 'node-5'),
        ...join('node-3', 'node-4', 'node-5'),
      ],
      caption:
        'Now node-1 and node-2 are cut off instead, and the queued copies of Old are lost. The other three elect node-3. Like every new master, it first writes a record that starts its epoch (“e2 starts”). That record reaches no other node.',
      ...ELECTION,
      holds: (seen) => {
        const { role, epoch } = seen.node('node-3');
        const hasStartedEpoch2 = role === 'master' && epoch === 2 && seen.node('node-3').emptyEpoch === 2;
        return hasStartedEpoch2 && isQuiet(seen) && ['node-4', 'node-5'].every((node) => seen.lastEpochOf(node) === 1);
      },
    },
    {
      acts: [
        ...cut('node-3'),
        slow(SLOW_DISK_MS, 'node-1'),
        ...setDropRate(0, 'node-4', 'node-5'),
        ...pause(true, 'node-2', 'node-4', 'node-5'),
        ...join('node-1', 'node-2'),
      ],
      caption:
        'node-3 is cut off, and the first two return. node-1 learns that epoch 1 is over, leaves its client in doubt, and becomes a candidate for epoch 3. Its disk is slow now, which will hold up the record that starts this epoch: that record is published only after its sync. The others only vote for now.',
      ...ELECTION,
      holds: (seen) => seen.node('node-1').isElected === false && seen.node('node-1').epoch === 3,
    },
    {
      acts: pause(false, 'node-2', 'node-4'),
      caption:
        'node-1 is elected and copies Old to node-4, so three of five nodes have it. Yet node-1 does not commit Old, which is from epoch 1. It must first get a record of its own epoch 3 onto a majority.',
      ...ELECTION,
      // After a second, the others would give up on the master with the slow disk, and start an election.
      forMs: 300,
      holds: (seen) => isOldOnMajority(seen) && seen.view.commit === 0,
      without: {
        caption:
          'node-1 is elected and copies Old to node-4. It counts three copies of five, and commits Old, although Old is from epoch 1.',
        holds: (seen) => isOldOnMajority(seen) && seen.view.commit === 1,
      },
    },
    {
      acts: [append('Old', 'majority', { to: 'node-1' })],
      caption:
        'The client retries Old with the same id. A majority has the entry, and the client still waits. The next two steps show why.',
      ...ELECTION,
      forMs: 100,
      holds: (seen) => isOldOnMajority(seen) && acksOf(seen, 'Old')?.length === 3 && seen.outcomeOf('Old') === null,
      without: {
        caption: 'The client retries Old with the same id, and it is acknowledged with w=majority.',
        holds: (seen) => isOldOnMajority(seen) && seen.isAcknowledged('Old'),
      },
    },
    {
      acts: [...cut('node-1', 'node-2'), ...pause(true, 'node-4'), ...join('node-3')],
      caption:
        'node-1 and node-2 are cut off again, and node-3 is elected without having Old. Voters compare the last record of each log, and the later epoch wins: node-3 had “e2 starts”, and Old is from epoch 1. node-3 starts epoch 4; its voters take no entries yet.',
      ...ELECTION,
      holds: (seen) => seen.lastEpochOf('node-3') === 4 && isQuiet(seen),
    },
    {
      acts: pause(false, 'node-4', 'node-5'),
      caption:
        'node-4 must match the log of its new master, so it truncates Old. A majority had this entry, and it is being erased all the same. That is why node-1 was not allowed to commit it.',
      ...ELECTION,
      holds: isOldTruncated,
      without: {
        caption:
          'node-4 must match the log of its new master, so it truncates Old, which node-1 has committed and acknowledged.',
        holds: (seen) => isOldTruncated(seen) && seen.isAcknowledged('Old'),
      },
    },
    {
      acts: [append('New', 'majority')],
      caption:
        'node-3 appends New at the seq that Old had. A majority has it, and it is from the master’s own epoch, so it is committed: no node without it can win an election.',
      holds: (seen) => seen.isAcknowledged('New'),
    },
    {
      acts: [slow(0, 'node-1'), ...join('node-1', 'node-2')],
      ...RECOVERY,
      caption:
        'All nodes are back and have one log. Old is gone, but its client was never told that it was safe. This story is figure 8 of the Raft paper.',
      holds: (seen) => isWell(seen.view) && holdsExactly(seen, ['New']) && !seen.isAcknowledged('Old'),
      without: {
        caption:
          'All nodes are back and have one log. An acknowledged entry is lost, although no disk failed: Old is in no log, and New has its seq.',
        holds: (seen) => isWell(seen.view) && holdsExactly(seen, ['New']) && seen.isAcknowledged('Old'),
      },
    },
  ],
};
