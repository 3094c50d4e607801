/** States of a log for tests of the console. */
import type { ClusterView, NodeView } from '#console/model/view';

/** A healthy secondary that holds everything, unless `change` says otherwise. */
export function nodeView(id: string, change: Partial<NodeView> = {}): NodeView {
  return {
    id,
    role: 'secondary',
    state: 'Healthy',
    holdsLock: false,
    isVoter: true,
    epoch: 1,
    first: 1,
    applied: 0,
    commit: 0,
    buffered: [],
    truncated: null,
    isCatchingUp: false,
    queue: { messages: 0, bytes: 0 },
    lastSeenMs: 120,
    foreignLog: null,
    differsAt: null,
    faults: { delayMs: 0, failRate: 0, dropRate: 0, duplicateRate: 0, reorderRate: 0, paused: false },
    canStop: true,
    trouble: null,
    ...change,
  };
}

export function masterView(change: Partial<NodeView> = {}): NodeView {
  return nodeView('master', {
    role: 'master',
    state: 'ok',
    holdsLock: true,
    queue: null,
    lastSeenMs: null,
    faults: null,
    ...change,
  });
}

/** A master and two secondaries with an empty log, unless `change` says otherwise. */
export function clusterView(change: Partial<ClusterView> = {}): ClusterView {
  return {
    atMs: 0,
    log: '60c249b35917a53d',
    master: 'master',
    epoch: 1,
    head: 0,
    commit: 0,
    nodes: [masterView(), nodeView('secondary-1'), nodeView('secondary-2')],
    quorum: { required: 2, alive: 3, ok: true },
    closed: null,
    exposure: { masterOnly: 0, belowMajority: 0, oldestMs: 0 },
    waiting: [],
    waitingCount: 0,
    answered: [],
    ...change,
  };
}
