/** Opens a link to the lab and plays it to its end, as the page does. */
import { clusterView } from '#console/lab/cluster/cluster-view';
import { readAddress, writeAddress } from '#console/lab/play/address';
import { Session } from '#console/lab/play/session';

/**
 * Returns what the user of the link sees. The result has no trace hash, because that hash covers the internal
 * names of events and effects.
 * @param link is the text that follows `#lab`.
 */
export function replayLink(link: string) {
  const appends: Record<string, string> = {};
  const session = new Session((id, { status, seq }) => {
    appends[id] = `${status} at seq ${seq}`;
  });
  session.open(readAddress(link));
  while (session.isSeeking) session.pass(0, () => true);
  const address = session.link;
  const { master, epoch, head, commit, nodes } = clusterView(session.stage);
  return {
    link: writeAddress(address),
    acts: address.what === 'play' ? address.acts.map(({ atMs, act }) => `${atMs} ${JSON.stringify(act)}`) : [],
    appends,
    failure: session.stage.failure,
    log: `master ${master}, epoch ${epoch}, head ${head}, commit ${commit}`,
    nodes: nodes.map(({ id, applied }) => `${id} has ${applied} entries`),
  };
}
