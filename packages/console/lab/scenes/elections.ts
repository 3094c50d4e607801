/**
 * Defines the scenes about who may lead: a lost majority, a failover, and two nodes that both claim to lead.
 *
 * A step performs its `acts`, and ends once `forMs` has passed and `holds` finds its caption true (scene.ts).
 * `without` replaces the caption and the check if the user has removed the scene's `rule` from the protocol.
 * `view.closed` is the reason why appends are refused, or null if they are accepted.
 */
import { append, beginning, holdsExactly, isEqual, isSettled, isWell, queued, RECOVERY, setDropRate } from './parts';
import type { Scene } from './scene';

const SECONDARIES = ['secondary-1', 'secondary-2'];
const NODES = ['node-1', 'node-2', 'node-3'];

export const QUORUM: Scene = {
  id: 'quorum',
  title: 'Quorum',
  setup: { seed: 3, nodes: 3, leaders: 'master' },
  rule: 'quorum',
  steps: [
    beginning('A master and two secondaries: a majority is two nodes.'),
    {
      acts: [append('Msg1', 'all')],
      caption: 'Msg1 is on all nodes.',
      holds: (seen) => seen.isAcknowledged('Msg1'),
    },
    {
      acts: SECONDARIES.map((node) => ({ do: 'kill', node })),
      caption:
        'Both secondaries crash. The master notices only after three seconds without heartbeats. Until then it would still acknowledge w=1, and could lose that entry: the rule only bounds this window.',
      holds: ({ view }) => view.quorum?.alive === 1 && view.closed !== null,
      without: {
        caption:
          'Both secondaries crash. After three seconds without heartbeats the master knows that it is alone, and keeps accepting appends.',
        holds: ({ view }) => view.quorum?.alive === 1 && view.closed === null,
      },
    },
    {
      acts: [append('Msg2', 1)],
      caption: 'The log is read-only now. Even Msg2 with w=1 is refused at once, because nothing could be committed.',
      forMs: 1_000,
      holds: (seen) => {
        const outcome = seen.outcomeOf('Msg2');
        const isRefused = outcome?.status === 'refused' && outcome.stored === false;
        return isRefused && isEqual(seen.view.closed?.missing ?? null, SECONDARIES);
      },
      without: {
        caption:
          'Msg2 with w=1 is acknowledged, although only the master has stored it. Copies wait in both queues, but a queue is not a replica.',
        holds: (seen) =>
          seen.isAcknowledged('Msg2') &&
          holdsExactly(seen, ['Msg1'], ...SECONDARIES) &&
          SECONDARIES.every((node) => queued(seen, node) === 1),
      },
    },
    {
      acts: [{ do: 'lose disk', node: 'master' }, { do: 'heal' }],
      ...RECOVERY,
      caption:
        'The master loses its disk, and all nodes restart in a higher epoch. With the quorum back, appends are accepted again. Msg2 was refused, so its client knows that it must retry. Before the master noticed the outage, only w=2 or more was safe.',
      holds: (seen) => isWell(seen.view) && holdsExactly(seen, ['Msg1']) && !seen.isAcknowledged('Msg2'),
      without: {
        caption:
          'The master loses its disk, and all nodes restart in a higher epoch. The queues deliver Msg2, but the secondaries discard it, because its epoch is over. An acknowledged entry is lost, as every append of the outage would be.',
        holds: (seen) => isWell(seen.view) && holdsExactly(seen, ['Msg1']) && seen.isAcknowledged('Msg2'),
      },
    },
  ],
};

export const TAKEOVER: Scene = {
  id: 'takeover',
  title: 'Failover',
  setup: { seed: 4, nodes: 3, leaders: 'any' },
  steps: [
    beginning('Three nodes, each of which may lead. node-1 has bootstrapped the log, and leads it.'),
    {
      acts: [append('Msg1', 'majority')],
      caption: 'Msg1 is acknowledged with w=majority: from now on, it survives the loss of any single node.',
      pace: 0.02,
      holds: (seen) => seen.isAcknowledged('Msg1'),
    },
    {
      acts: [{ do: 'kill', node: 'node-1' }],
      caption:
        'The master crashes, and falls silent. node-2 first asks whether it could win an election (a pre-vote), and then becomes a candidate. With the vote of node-3 it has a majority, and leads epoch 2.',
      pace: 0.5,
      holds: ({ view }) => view.master === 'node-2' && view.epoch === 2 && view.closed === null,
    },
    {
      acts: [append('Msg2', 'majority')],
      caption: 'The new master has Msg1, because a candidate that lacks a committed entry cannot win. It appends Msg2.',
      forMs: 200,
      holds: (seen) =>
        seen.isAcknowledged('Msg2') && isEqual(seen.messagesOf(seen.view.master ?? ''), ['Msg1', 'Msg2']),
    },
    {
      acts: [{ do: 'start', node: 'node-1' }],
      caption: 'The former master rejoins as a secondary and catches up. No election is needed.',
      holds: (seen) => isWell(seen.view) && isEqual(seen.messagesOf('node-1'), ['Msg1', 'Msg2']) && isSettled(seen),
    },
  ],
};

export const SPLIT_BRAIN: Scene = {
  id: 'split-brain',
  title: 'Split brain',
  setup: { seed: 5, nodes: 3, leaders: 'any' },
  steps: [
    beginning('Three nodes, each of which may lead. Can two of them lead at once, and what happens to the log then?'),
    {
      acts: [append('Msg1', 'all')],
      caption: 'node-1 leads in epoch 1. Msg1 is on all nodes.',
      holds: (seen) => seen.isAcknowledged('Msg1'),
    },
    {
      // `setDropRate` sets the probability with which these nodes lose each batch. The next step resets it to
      // 0.
      acts: [...setDropRate(1, 'node-2', 'node-3'), append('Late', 'majority')],
      caption: 'The master appends Late, which is lost on its way to the others. Its client waits.',
      forMs: 100,
      holds: (seen) => seen.outcomeOf('Late') === null && isEqual(seen.messagesOf('node-1'), ['Msg1', 'Late']),
    },
    {
      acts: [{ do: 'freeze', node: 'node-1' }, ...setDropRate(0, 'node-2', 'node-3')],
      caption:
        'The master freezes. After a second of silence the others elect node-2 for epoch 2. node-1 knows nothing of this, so two nodes now believe that they lead.',
      holds: (seen) =>
        seen.view.master === 'node-2' && seen.view.closed === null && seen.node('node-1').isElected === true,
    },
    {
      acts: [append('Msg2', 'majority', { to: 'node-2' })],
      caption: 'A client appends Msg2 at the new master. It gets the seq that Late has on node-1.',
      forMs: 500,
      holds: (seen) => seen.isAcknowledged('Msg2') && seen.outcomeOf('Late') === null,
    },
    {
      acts: [{ do: 'thaw', node: 'node-1' }],
      caption:
        'The old master resumes. No majority follows epoch 1 any more, so it cannot commit Late. It learns of epoch 2 and steps down. Its client is told that the outcome of the append is unknown.',
      pace: 0.5,
      holds: (seen) =>
        seen.outcomeOf('Late')?.status === 'unknown' &&
        seen.node('node-1').role === 'secondary' &&
        seen.node('node-1').epoch === 2 &&
        holdsExactly(seen, ['Msg1', 'Late'], 'node-1'),
    },
    {
      acts: [],
      caption:
        'node-1 truncates Late and catches up. All nodes have one log again, with every entry that was acknowledged.',
      holds: (seen) =>
        isWell(seen.view) && NODES.every((id) => isEqual(seen.messagesOf(id), ['Msg1', 'Msg2'])) && isSettled(seen),
    },
  ],
};
