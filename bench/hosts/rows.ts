/** Lists the rows of the table of host outages, with their targets. */
import { HOST_FAULT_NAMES } from '#tests/support/hosts/faults';
import type { FaultName, OutageCase } from './sandboxed';

export const HOST_GROUPS = ['faults', 'reads', 'disk', 'sigterm', 'hung', 'overload'] as const;
export type HostGroup = (typeof HOST_GROUPS)[number];

export interface HostRow {
  readonly id: string;
  readonly group: HostGroup;
  readonly title: string;
  /** Upper bounds: seconds, but a ratio for `hung` and a count for `overload`. */
  readonly floor: number;
  readonly goal: number;
  /** Absent for `hung` and `overload`. */
  readonly outage?: OutageCase;
  /** ELECTION_TIMEOUT_MS of our nodes, and the election timeout of etcd. Left out: the default. */
  readonly timeoutMs?: number;
  readonly etcdTimeoutMs?: number;
}

/** host1 is the hardest to lose: its broker is first in every node's AMQP_URL. */
const MASTER = { host: 'host1', master: 'host1' } as const;
const SECONDARY = { host: 'host1', master: 'host2' } as const;
/** With all brokers up, nothing more happens after the failover. */
const BRIEFLY = { ...MASTER, appendsWhileDown: 60 };

/** As docs/operations/availability.md recommends for a faster failover. */
const FAST_MS = 350;

export const HOST_ROWS: readonly HostRow[] = [
  ...HOST_FAULT_NAMES.flatMap((fault) => [
    row('faults', `${fault} of the master's host`, [1.5, 1.5], { fault, ...MASTER }),
    row('faults', `${fault} of a secondary's host`, [3, 1.5], { fault, ...SECONDARY }),
  ]),
  ...HOST_FAULT_NAMES.map((fault) =>
    fast(row('faults', `${fault} of the master's host`, [0.9, 0.6], { fault, ...MASTER })),
  ),
  row('reads', "power loss of a secondary's host, 250 linearizable reads/s", [3, 0.5], {
    fault: 'power loss',
    host: 'host3',
    master: 'host1',
    readsPerSecond: 250,
  }),
  row('disk', "the master's file system is frozen", [1.5, 1.5], briefly('fsfreeze')),
  row('disk', "the master's fdatasync never returns", [1.5, 1.5], briefly('fdatasync')),
  row('sigterm', 'SIGTERM of the master', [1, 0.3], briefly('SIGTERM')),
  row('hung', 'hung master over plain HTTP, against etcd', [1, 1]),
  fast(row('hung', 'hung master, against etcd with its defaults', [0.6, 0.6])),
  { ...fast(row('hung', 'hung master, against etcd with the same timeout', [1.5, 1])), etcdTimeoutMs: FAST_MS },
  row('overload', 'elections under overload', [0, 0]),
  fast(row('overload', 'elections under overload', [0, 0])),
];

function fast(usual: HostRow): HostRow {
  const title = `timeout of ${FAST_MS} ms: ${usual.title}`;
  return { ...usual, id: title, title, timeoutMs: FAST_MS };
}

function briefly(fault: FaultName): OutageCase {
  return { fault, ...BRIEFLY };
}

function row(group: HostGroup, title: string, [floor, goal]: readonly [number, number], outage?: OutageCase): HostRow {
  return { id: title, group, title, floor, goal, ...(outage && { outage }) };
}
