/**
 * Defines the scenes about what a client waits for: blocking replication, the write concerns 1 to 3, and
 * appends while a secondary is down. The last scene is the "self-check" of the course exercise that
 * docs/tutorial.md solves.
 */
import type { Act } from '../cluster/acts';
import { acksOf, append, beginning, holdsExactly, isEqual, isSettled, isWell, RECOVERY, setDropRate } from './parts';
import type { Scene, Seen } from './scene';

const THREE_NODES = { seed: 1, nodes: 3, leaders: 'master' } as const;
const SECONDARIES = ['secondary-1', 'secondary-2'];
const ALL = ['master', ...SECONDARIES];
/** The pace of a step that would be too quick to see: an entry reaches all nodes in about 10 ms. */
const SLOW = 0.01;

export const BLOCKING: Scene = {
  id: 'blocking',
  title: 'Blocking replication',
  setup: THREE_NODES,
  steps: [
    beginning('A master and two secondaries. Only the master accepts appends; each node keeps a log of its own.'),
    {
      acts: [append('Msg1', 'all')],
      caption:
        'A client appends Msg1 with w=all. The master publishes it while it syncs its own disk, and answers once all three nodes have synced it.',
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

const delay = (node: string, delayMs: number): Act => ({ do: 'faults', node, change: { delayMs } });

/** Whether the append was acknowledged while exactly these nodes were known to hold its entry. */
function isAcknowledgedBy(seen: Seen, id: string, nodes: readonly string[]): boolean {
  const outcome = seen.outcomeOf(id);
  return outcome?.status === 'acknowledged' && isEqual(outcome.acks, nodes);
}

export const CONCERNS: Scene = {
  id: 'w',
  title: 'Write concern',
  setup: THREE_NODES,
  rule: 'write-concern',
  steps: [
    beginning(
      'A master and two secondaries. The write concern w of an append says how many nodes must have the entry before the client is answered.',
    ),
    {
      acts: [delay('secondary-1', 1_000), delay('secondary-2', 4_000), append('Msg1', 1)],
      caption:
        'The secondaries are delayed by 1 s and 4 s. With w=1, the client is answered as soon as the master has Msg1, so the logs differ for a while.',
      pace: SLOW,
      holds: (seen) => isAcknowledgedBy(seen, 'Msg1', ['master']) && holdsExactly(seen, [], ...SECONDARIES),
    },
    {
      acts: [append('Msg2', 2)],
      caption: 'With w=2, the client waits one second, until secondary-1 has Msg2 as well.',
      holds: (seen) => isAcknowledgedBy(seen, 'Msg2', ['master', 'secondary-1']),
      without: {
        caption: 'The client asks for w=2, and is answered while only the master has Msg2.',
        holds: (seen) => isAcknowledgedBy(seen, 'Msg2', ['master']),
      },
    },
    {
      acts: [append('Msg3', 3)],
      caption: 'With w=3, the client waits four seconds, until all nodes have Msg3. The logs are equal again.',
      holds: (seen) => isAcknowledgedBy(seen, 'Msg3', ALL) && holdsExactly(seen, ['Msg1', 'Msg2', 'Msg3']),
      without: {
        caption: 'w=3 is answered at once too. Nothing fails, so the secondaries catch up and nobody notices.',
        holds: (seen) =>
          isAcknowledgedBy(seen, 'Msg3', ['master']) && holdsExactly(seen, ['Msg1', 'Msg2', 'Msg3']) && isSettled(seen),
      },
    },
    {
      acts: [...setDropRate(1, ...SECONDARIES), append('Msg4', 2)],
      caption: 'Msg4 with w=2 is lost on its way to both secondaries. Only the master has it, so its client waits.',
      forMs: 1_000,
      holds: (seen) => seen.outcomeOf('Msg4') === null && isEqual(acksOf(seen, 'Msg4'), ['master']),
      without: {
        caption: 'Msg4 with w=2 is lost on its way to both secondaries. It is acknowledged all the same.',
        holds: (seen) => isAcknowledgedBy(seen, 'Msg4', ['master']),
      },
    },
    {
      acts: [{ do: 'lose disk', node: 'master' }, { do: 'heal' }],
      ...RECOVERY,
      caption:
        'The master loses its disk, fetches the log and starts a higher epoch. Every acknowledged entry survives. Msg4 is gone, but was never acknowledged.',
      holds: (seen) =>
        isWell(seen.view) && holdsExactly(seen, ['Msg1', 'Msg2', 'Msg3']) && !seen.isAcknowledged('Msg4'),
      without: {
        caption:
          'The master loses its disk, fetches the log and starts a higher epoch. An acknowledged entry is lost: Msg4 is in no log.',
        holds: (seen) =>
          isWell(seen.view) && holdsExactly(seen, ['Msg1', 'Msg2', 'Msg3']) && seen.isAcknowledged('Msg4'),
      },
    },
  ],
};

export const SELF_CHECK: Scene = {
  id: 'self-check',
  title: 'Self-check',
  setup: THREE_NODES,
  steps: [
    beginning('The exercise’s self-check: a master and two secondaries, of which one will be down.'),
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
      holds: (seen) => isAcknowledgedBy(seen, 'Msg2', ['master', 'secondary-1']),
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
        seen.isAcknowledged('Msg3') && holdsExactly(seen, ['Msg1', 'Msg2', 'Msg3', 'Msg4']) && isSettled(seen),
    },
  ],
};
