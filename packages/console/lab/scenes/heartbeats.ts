/** Defines the scene about failure detection: a silent secondary becomes Suspected, and then Unhealthy. */
import { beginning, isWell } from './parts';
import type { Scene } from './scene';

export const HEARTBEATS: Scene = {
  id: 'heartbeats',
  title: 'Heartbeats',
  setup: { seed: 3, nodes: 3, leaders: 'master' },
  steps: [
    {
      ...beginning('A master and two secondaries. Each secondary sends a heartbeat every 500 ms, drawn as a grey dot.'),
      holds: ({ view, inFlight }) => isWell(view) && inFlight.some(({ type }) => type === 'heartbeat'),
    },
    {
      acts: [{ do: 'freeze', node: 'secondary-1' }],
      caption:
        'secondary-1 hangs. After 1.5 s of silence the master marks it Suspected. It may only be slow, so it still counts towards the quorum.',
      holds: (seen) => seen.node('secondary-1').state === 'Suspected' && seen.view.quorum?.alive === 3,
    },
    {
      acts: [],
      caption: 'After 3 s it is Unhealthy, and no longer counts. Two of three nodes are still a quorum.',
      holds: (seen) =>
        seen.node('secondary-1').state === 'Unhealthy' && seen.view.quorum?.alive === 2 && seen.view.closed === null,
    },
    {
      acts: [{ do: 'thaw', node: 'secondary-1' }],
      caption: 'secondary-1 resumes, and its next message makes it Healthy again.',
      holds: ({ view }) => isWell(view),
    },
  ],
};
