/**
 * Defines the scenes in which a secondary misses entries: its queue is lost, a batch is lost, or its disk is
 * wiped.
 */
import { append, beginning, holdsExactly, isEqual, isSettled, isWell, queued } from './parts';
import type { Scene } from './scene';

const THREE_NODES = { seed: 2, nodes: 3, leaders: 'master' } as const;
const MESSAGES = ['Msg1', 'Msg2', 'Msg3', 'Msg4'];

export const REJOIN: Scene = {
  id: 'rejoin',
  title: 'Lost queue',
  setup: THREE_NODES,
  steps: [
    beginning('A master and two secondaries. The broker keeps a queue for each secondary.'),
    {
      acts: [{ do: 'kill', node: 'secondary-2' }, append('Msg1', 2), append('Msg2', 2)],
      caption: 'secondary-2 crashes, and two messages are appended without it. They wait in its queue.',
      forMs: 500,
      holds: (seen) =>
        seen.isAcknowledged('Msg2') && seen.messagesOf('secondary-2').length === 0 && queued(seen, 'secondary-2') > 0,
    },
    {
      acts: [{ do: 'purge queue', node: 'secondary-2' }, append('Msg3', 2)],
      caption: 'To make it harder, the broker loses the contents of that queue. Then a third message follows.',
      forMs: 500,
      holds: (seen) => seen.isAcknowledged('Msg3'),
    },
    {
      acts: [{ do: 'start', node: 'secondary-2' }],
      caption:
        'secondary-2 is back. Its queue had only Msg3, which leaves a gap: it fetches the missing entries from the master, and then has all three in order.',
      pace: 0.25,
      holds: (seen) => isEqual(seen.messagesOf('secondary-2'), MESSAGES.slice(0, 3)),
    },
    {
      acts: [append('Msg4', 'all')],
      caption: 'It takes part again: an append with w=all is answered.',
      holds: (seen) => seen.isAcknowledged('Msg4') && isWell(seen.view),
    },
  ],
};

export const GAP: Scene = {
  id: 'gap',
  title: 'Total order',
  setup: THREE_NODES,
  // The user can remove this rule. A step's `without` then replaces its caption and its check.
  rule: 'order',
  steps: [
    beginning('A master and two secondaries.'),
    {
      acts: [append('Msg1', 'all'), append('Msg2', 'all')],
      caption: 'Msg1 and Msg2 are on all nodes.',
      holds: (seen) => seen.isAcknowledged('Msg1') && seen.isAcknowledged('Msg2'),
    },
    {
      acts: [{ do: 'faults', node: 'secondary-1', change: { dropRate: 1 } }, append('Msg3', 2)],
      caption: 'Msg3 is lost on its way to secondary-1. The other two nodes have it, which is enough for w=2.',
      pace: 0.02,
      holds: (seen) => seen.isAcknowledged('Msg3') && queued(seen, 'secondary-1') === 0,
    },
    {
      acts: [{ do: 'faults', node: 'secondary-1', change: { dropRate: 0 } }, append('Msg4', 2)],
      caption:
        'Msg4 arrives. secondary-1 has 1, 2 and 4 now, and buffers 4 (orange): a reader of it sees Msg1 and Msg2, and never a log with a gap.',
      pace: 0.02,
      holds: (seen) => {
        const { applied, buffered } = seen.node('secondary-1');
        const [firstBuffered] = buffered;
        return (
          applied === 2 && firstBuffered?.from === 4 && isEqual(seen.messagesOf('secondary-1'), MESSAGES.slice(0, 2))
        );
      },
      without: {
        caption: 'Msg4 arrives, and secondary-1 appends it at once (purple). Its readers see a gap: Msg1, Msg2, Msg4.',
        holds: (seen) =>
          holdsExactly(seen, ['Msg1', 'Msg2', 'Msg4'], 'secondary-1') && seen.node('secondary-1').differsAt === 3,
      },
    },
    {
      acts: [],
      caption: 'It fetches what it lacks from the master, and appends 3 and 4 in order.',
      forMs: 1_000,
      holds: (seen) => isEqual(seen.messagesOf('secondary-1'), MESSAGES),
      without: {
        caption: 'The gap stays. secondary-1 never gets Msg3, and has Msg4 at the seq where the other nodes have Msg3.',
        holds: (seen) =>
          holdsExactly(seen, ['Msg1', 'Msg2', 'Msg4'], 'secondary-1') &&
          holdsExactly(seen, MESSAGES, 'master', 'secondary-2'),
      },
    },
  ],
};

export const WIPED_DISK: Scene = {
  id: 'wiped-disk',
  title: 'Wiped disk',
  setup: THREE_NODES,
  steps: [
    beginning('A master and two secondaries, each with a vote.'),
    {
      acts: [append('Msg1', 'all'), append('Msg2', 'all')],
      caption: 'Two messages are on all nodes.',
      holds: (seen) => seen.isAcknowledged('Msg1') && seen.isAcknowledged('Msg2'),
    },
    {
      acts: [{ do: 'lose disk', node: 'secondary-1' }],
      caption:
        'The disk of secondary-1 is lost, and replaced by an empty one. The vote belonged to the old disk: an empty one must not vote for a log that it does not know.',
      forMs: 1_000,
      holds: (seen) => seen.messagesOf('secondary-1').length === 0 && !seen.node('secondary-1').isVoter,
    },
    {
      acts: [{ do: 'start', node: 'secondary-1' }],
      caption: 'The node starts, and gets the whole log from the master.',
      pace: 0.1,
      holds: (seen) => isEqual(seen.messagesOf('secondary-1'), MESSAGES.slice(0, 2)),
    },
    {
      acts: [],
      caption: 'Once it has caught up, the master promotes it to voter with its new disk.',
      holds: (seen) => isWell(seen.view) && isSettled(seen),
    },
  ],
};
