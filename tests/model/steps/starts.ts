/**
 * Where a search can start beside an empty cluster: a log that has just been bootstrapped, and one of which
 * all are voters.
 */
import { Cluster } from '../cluster';
import { REAL_RULES } from '../rules';
import type { Setup } from '../setups';
import type { State } from '../state';

export type Start =
  'empty' | 'young' | 'grown' | 'taken over' | 'an entry on two nodes' | 'trimmed' | 'a trimmed branch';

/** By the real rules, under `auto`, whatever the search itself has. */
export function startAt(start: Start, setup: Setup): State {
  const cluster = new Cluster({ ...setup, mode: 'auto', logIdNamed: false }, REAL_RULES);
  return {
    empty: () => cluster.start(),
    young,
    grown,
    'taken over': takenOver,
    'an entry on two nodes': onTwoNodes,
    trimmed,
    'a trimmed branch': trimmedBranch,
  }[start](cluster);
}

/** The master is the only voter, and the first secondary has caught up. */
function young(cluster: Cluster): State {
  const begun = must(cluster.candidates.begin(cluster.start(), 0, cluster.secondaryNumbers, 'whole'));
  return must(cluster.leaderships.sync(begun, 0, cluster.masters, 'all'));
}

/** Everybody is a voter and knows it, and nothing has been appended. */
function grown(cluster: Cluster): State {
  const changed = must(
    cluster.leaderships.changeConfiguration(caughtUp(cluster, young(cluster), 0), 0, cluster.secondaryNumbers),
  );
  return caughtUp(cluster, caughtUp(cluster, changed, 0), 0);
}

/**
 * The master has crashed with an entry that it had acknowledged: the first secondary has it, and
 * does not know that it is committed.
 */
function onTwoNodes(cluster: Cluster): State {
  const appended = must(cluster.leaderships.appendEntry(grown(cluster), 0));
  const acked = must(cluster.leaderships.sync(appended, 0, cluster.masters, 'all'));
  return { ...acked, nodes: acked.nodes.map((each) => ({ ...each, leadership: null })) };
}

/** The standby leads, and the configuration is still that of the former master. */
function takenOver(cluster: Cluster): State {
  const all = cluster.secondaryNumbers;
  const state = grown(cluster);
  const nodes = state.nodes.map((each) => ({ ...each, leadership: null }));
  const taken = must(cluster.candidates.adopt({ ...state, nodes }, 1, cluster.masters, all, 'all'));
  return caughtUp(cluster, must(cluster.candidates.requestVotes(taken, 1, all)), 1);
}

/** The master and the first secondary have an entry and its trim, and have dropped nothing yet. */
function trimmed(cluster: Cluster): State {
  const appended = must(cluster.leaderships.appendEntry(grown(cluster), 0));
  const held = must(cluster.leaderships.sync(appended, 0, cluster.masters, 'all'));
  return must(cluster.leaderships.sync(must(cluster.trims.trim(held, 0)), 0, cluster.masters, 'all'));
}

/** Then the standby was forced with the other secondary alone, and its branch has lost its beginning. */
function trimmedBranch(cluster: Cluster): State {
  const saved = must(cluster.trims.save(trimmed(cluster), 0));
  const stopped = { ...saved, nodes: saved.nodes.map((each) => ({ ...each, leadership: null })) };
  const forced = must(cluster.candidates.force(stopped, 1, [cluster.masters + 1], false));
  return must(cluster.trims.drop(must(cluster.trims.save(must(cluster.trims.trim(forced, 1)), 1)), 1));
}

function caughtUp(cluster: Cluster, state: State, master: number): State {
  return cluster.secondaryNumbers.reduce(
    (next, to) => cluster.leaderships.sync(next, master, to, 'all') ?? next,
    state,
  );
}

function must(state: State | null): State {
  if (state === null) throw new Error('the rules do not allow the start of this search');
  return state;
}
