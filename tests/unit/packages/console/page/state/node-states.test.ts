import { contactNoteOf } from '#console/page/state/node-states';
import { clusterView, nodeView } from '#tests/support/console-view';

test.each([
  [{ state: 'stopped', lastSeenMs: null }, 'It is not running.'],
  [{ state: 'stopped', lastSeenMs: 5_000 }, 'Last seen 5 s ago.'],
  [{ state: 'Unhealthy', lastSeenMs: null }, 'Not seen since next became the master.'],
  [{ state: 'standby', lastSeenMs: null, isMember: false }, 'It is not a member of the log.'],
])('after a failover, a node with %j has the note "%s"', (node, note) => {
  expect(contactNoteOf(nodeView('former', node), clusterView({ master: 'next' }))).toBe(note);
});
