/** The faults of a whole host. Each takes effect before it resolves, and gives the function that heals it. */
import type { Brokers } from './brokers';
import { type Host, healNetwork, isolate, killHost, partition, resetHost, signalHost } from './network';
import type { Nodes } from './nodes';

export interface Target {
  readonly host: Host;
  readonly nodes: Nodes;
  readonly brokers: Brokers;
}

export type Heal = () => Promise<unknown>;
export type Fault = (target: Target) => Promise<Heal>;

export const HOST_FAULTS = {
  /** Packets are dropped first, so that no peer gets a reset. Unsynced writes survive in the page cache. */
  'power loss': async (target) => {
    await isolate(target.host);
    await killHost(target.host);
    return async () => {
      await resetHost(target.host);
      await healNetwork();
      await boot(target);
    };
  },
  /** The kernel still accepts connections and acknowledges packets. */
  freeze: async ({ host }) => {
    await signalHost(host, 'SIGSTOP');
    return () => signalHost(host, 'SIGCONT');
  },
  /** The client still reaches the host. */
  partition: async ({ host }) => {
    await partition(host);
    return healNetwork;
  },
  'kill -9': async (target) => {
    await killHost(target.host);
    return () => boot(target);
  },
} as const satisfies Record<string, Fault>;

export type HostFault = keyof typeof HOST_FAULTS;

export const HOST_FAULT_NAMES = Object.keys(HOST_FAULTS) as readonly HostFault[];

/** As at a boot, the node does not wait for its broker. */
function boot({ host, nodes, brokers }: Target): Promise<void> {
  nodes.start(host);
  return brokers.start(host);
}
