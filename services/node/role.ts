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
  /**
   * The broker addresses of the process. Without them, the node tries those of the settings, beginning with
   * the first.
   */
  readonly brokers?: BrokerAddresses;
  /** The control connection of a promotable node. It is absent if the role is fixed. */
  readonly control?: PromotableLink;
  readonly logger: Logger;
  /** Ends the process, because an invariant or the store is broken. */
  readonly fail: (error: unknown) => void;
  /** Restarts the role within the process. Reopening the store repairs it. */
  readonly restart: (error: unknown) => void;
}

/** A node in one role. It does not connect to the broker before `start`. */
export interface Node {
  /**
   * Starts to connect to the broker. `httpUrl` is the URL of the node's HTTP adapter, as the other nodes
   * learn it.
   */
  start(httpUrl: string): void;
  /**
   * Answers every waiting client and refuses new ones. A role in which no client can wait omits this method.
   * @param why `deposed` if the node changes its role. It is absent for a shutdown or a repair.
   */
  release?(why?: 'deposed'): void;
  /** Closes the connection to the broker, waits for the writes under way and closes the log. */
  stop(): Promise<void>;
}

/** A node that provides metrics. */
export interface MeasuredNode extends Node {
  readonly reader: LogReader;
  /** Reads the role's metrics from its present state. */
  readings(): Promise<RoleReadings>;
}

/** The context from which a node's HTTP adapter is built. */
export interface HttpAdapterContext<Settings extends NodeSettings> extends NodeContext<Settings> {
  readonly metrics: MetricsPage;
}

/** The functions with which `openNode` builds a node of one role. */
export interface Role<Settings extends NodeSettings, RoleNode extends MeasuredNode> {
  readonly role: 'master' | 'secondary';
  /** Throws a `ConfigError` if a setting is invalid. */
  readonly readSettings: () => Settings;
  readonly createNode: (context: NodeContext<Settings>) => RoleNode;
  /** `stopping` aborts when this instance of the role ends, for a shutdown or for a repair. */
  readonly createApp: (node: RoleNode, context: HttpAdapterContext<Settings>, stopping: AbortSignal) => Koa;
}
