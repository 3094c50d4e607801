/** Defines what a role provides to the process that hosts it, and what it receives. */
import type Koa from 'koa';
import type { Logger } from 'pino';
import type { BrokerAddresses } from '#amqp/addresses';
import type { LogReader } from '#http/reading/log-reader';
import type { NodeSettings } from '#process/node-settings';
import type { LogStore } from '#storage/log-store';
import type { PromotableLink } from './control/promotable-link';
import type { RoleReadings } from './metrics/catalogue';
import type { MetricsPage } from './metrics/page';

/** The parts of a node that do not depend on its role. */
export interface NodeContext<Settings extends NodeSettings> {
  readonly settings: Settings;
  readonly store: LogStore;
  /** Left out: those of the settings, from the first on. */
  readonly brokers?: BrokerAddresses;
  /** The control connection of a promotable node. Left out: the role is fixed. */
  readonly control?: PromotableLink;
  readonly logger: Logger;
  /** Ends the process: an invariant or the store is broken. */
  readonly fail: (error: unknown) => void;
  /** Restarts the role within the process. Reopening the store repairs it. */
  readonly restart: (error: unknown) => void;
}

/** A node that is built and not started yet. */
export interface Node {
  /** Starts to connect to the broker. `httpUrl`: URL of its HTTP adapter, as other nodes learn it. */
  start(httpUrl: string): void;
  /**
   * Answers every waiting client and refuses new ones. Left out if no client can wait.
   * @param why `deposed`: the node goes on as a secondary; left out: it stops
   */
  release?(why?: 'deposed'): void;
  /** Closes the connection to the broker, waits for the writes under way and closes the log. */
  stop(): Promise<void>;
}

/** A node that says how it does. */
export interface MeasuredNode extends Node {
  readonly reader: LogReader;
  /** The metrics of its role, read off its state now. */
  readings(): Promise<RoleReadings>;
}

/** The context from which a node's HTTP adapter is built. */
export interface HttpAdapterContext<Settings extends NodeSettings> extends NodeContext<Settings> {
  readonly metrics: MetricsPage;
}

/** A role's own part of opening a node. */
export interface Role<Settings extends NodeSettings, RoleNode extends MeasuredNode> {
  readonly role: 'master' | 'secondary';
  /** Throws a `ConfigError`. */
  readonly readSettings: () => Settings;
  readonly createNode: (context: NodeContext<Settings>) => RoleNode;
  /** `stopping` aborts when the stop begins. */
  readonly createApp: (node: RoleNode, context: HttpAdapterContext<Settings>, stopping: AbortSignal) => Koa;
}
