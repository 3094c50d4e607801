/**
 * Defines the scene about retries: the broker redelivers a batch, and then a client repeats its append. A
 * step's `without` replaces its caption and check if the user has removed the rule `deduplication`.
 */
import { append, beginning, holdsExactly, queued } from './parts';
import type { Scene } from './scene';

export const RETRY: Scene = {
  id: 'retry',
  title: 'Retry and deduplication',
  setup: { seed: 2, nodes: 3, leaders: 'master' },
  rule: 'deduplication',
  steps: [
    beginning('A master and two secondaries. The broker keeps each batch until its secondary settles it.'),
    {
      acts: [{ do: 'faults', node: 'secondary-1', change: { failRate: 1 } }, append('Msg1', 2)],
      caption: 'secondary-1 stores Msg1, and fails before its ack. The batch stays in its queue.',
      forMs: 20,
      pace: 0.02,
      holds: (seen) =>
        seen.isAcknowledged('Msg1') && holdsExactly(seen, ['Msg1'], 'secondary-1') && queued(seen, 'secondary-1') === 1,
    },
    {
      acts: [{ do: 'faults', node: 'secondary-1', change: { failRate: 0 } }],
      caption: 'The broker delivers the batch again. secondary-1 discards the duplicate, and lists Msg1 once.',
      pace: 0.1,
      holds: (seen) =>
        queued(seen, 'secondary-1') === 0 && seen.node('secondary-1').duplicates === 1 && holdsExactly(seen, ['Msg1']),
      without: {
        caption: 'The broker delivers the batch again, and secondary-1 appends a duplicate: it lists Msg1 twice.',
        holds: (seen) => queued(seen, 'secondary-1') === 0 && holdsExactly(seen, ['Msg1', 'Msg1'], 'secondary-1'),
      },
    },
    {
      acts: [append('Msg1', 2)],
      caption: 'The client retries Msg1 with the same id. The master answers with seq 1, and appends nothing.',
      forMs: 200,
      holds: (seen) => seen.isAcknowledged('Msg1') && seen.outcomeOf('Msg1')?.seq === 1 && holdsExactly(seen, ['Msg1']),
      without: {
        caption:
          'The client retries Msg1 with the same id, and the master appends a duplicate too. One message is now listed twice on two nodes, and three times on secondary-1.',
        holds: (seen) =>
          holdsExactly(seen, ['Msg1', 'Msg1'], 'master', 'secondary-2') &&
          holdsExactly(seen, ['Msg1', 'Msg1', 'Msg1'], 'secondary-1'),
      },
    },
  ],
};
