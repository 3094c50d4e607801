/** Scenes of what a client waits for: blocking replication, and w = 1, 2, 3. */
import { acksOf, append, beginning, isEqual } from './parts';
import type { Scene } from './scene';

const THREE = { seed: 1, nodes: 3, leaders: 'master' } as const;
const ALL = ['master', 'secondary-1', 'secondary-2'];
/** In slow motion: an entry is on all nodes within some 10 ms. */
const SLOW = 0.01;

export const BLOCKING: Scene = {
  id: 'blocking',
  title: 'Blocking replication',
  setup: THREE,
  steps: [
    beginning('A master and two secondaries. Only the master accepts appends; each node keeps a log of its own.'),
    {
      acts: [append('Msg1', 'all')],
      caption:
        'A client appends Msg1 with w=all. It is not answered before all three nodes have the entry on their disks.',
      pace: SLOW,
      holds: (seen) => seen.isAcknowledged('Msg1') && ALL.every((id) => isEqual(seen.messagesOf(id), ['Msg1'])),
    },
    {
      acts: [{ do: 'faults', node: 'secondary-2', change: { delayMs: 3_000 } }, append('Msg2', 'all')],
      caption:
        'secondary-2 now takes three seconds for each entry. The master and secondary-1 have Msg2 at once, and its client still waits: replication blocks.',
      forMs: 2_000,
      holds: (seen) => seen.outcomeOf('Msg2') === null && isEqual(acksOf(seen, 'Msg2'), ['master', 'secondary-1']),
    },
    {
      acts: [],
      caption: 'The three seconds are over: secondary-2 acknowledges Msg2, and the client is answered.',
      holds: (seen) => {
        const outcome = seen.outcomeOf('Msg2');
        return outcome?.status === 'acknowledged' && outcome.elapsedMs >= 3_000 && isEqual(outcome.acks, ALL);
      },
    },
  ],
};

export const CONCERNS: Scene = {
  id: 'w',
  title: 'Write concern: w = 1, 2, 3',
  setup: THREE,
  steps: [
    beginning(
      'A master and two secondaries. The write concern w of an append says how many nodes must have the entry before the client is answered.',
    ),
    {
      acts: [{ do: 'stop', node: 'secondary-2' }],
      caption: 'secondary-2 stops. Two of three nodes are a majority, so appends are still accepted.',
      forMs: 1_000,
      holds: ({ view }) => view.closed === null && view.quorum?.alive === 2,
    },
    {
      acts: [append('Msg1', 1)],
      caption: 'w=1: the client is answered as soon as the master itself has the entry on its disk.',
      pace: SLOW,
      holds: (seen) => seen.isAcknowledged('Msg1'),
    },
    {
      acts: [append('Msg2', 2)],
      caption: 'w=2: one secondary has to have it as well. secondary-1 does.',
      pace: SLOW,
      holds: (seen) => {
        const outcome = seen.outcomeOf('Msg2');
        return outcome?.status === 'acknowledged' && isEqual(outcome.acks, ['master', 'secondary-1']);
      },
    },
    {
      acts: [append('Msg3', 3), append('Msg4', 1)],
      caption:
        'w=3 needs the node that is down: the client of Msg3 waits. Other clients are not blocked: Msg4 with w=1 is answered.',
      forMs: 2_000,
      holds: (seen) => seen.outcomeOf('Msg3') === null && seen.isAcknowledged('Msg4'),
    },
    {
      acts: [{ do: 'start', node: 'secondary-2' }],
      caption: 'secondary-2 is back. It catches up in order, and Msg3 is answered.',
      holds: (seen) =>
        seen.isAcknowledged('Msg3') && isEqual(seen.messagesOf('secondary-2'), ['Msg1', 'Msg2', 'Msg3', 'Msg4']),
    },
  ],
};
