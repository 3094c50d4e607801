/**
 * Derives the nodes from the launcher's settings: their names, ports, folders and environment variables. It
 * also validates the nodes' settings before anything is started.
 */
import { join } from 'node:path';
import { readMasterSettings } from '#master/config';
import { type Environment, readTogether } from '#process/settings';
import { isPromotable, readPromotableSettings } from '#promotable/config';
import { readSecondarySettings } from '#secondary/config';
import type { ProvidedBroker } from './broker/provide';
import type { LauncherSettings } from './options';

export interface NodePlan {
  readonly name: string;
  readonly role: 'master' | 'secondary';
  readonly port: number;
  /** The URL at which clients on this machine reach the node. */
  readonly url: string;
  /**
   * The paths of the PEM files that the launcher presents to the node, or null if the node speaks plain HTTP.
   */
  readonly certificate: LauncherSettings['certificate'];
  /** The node's folder, or null if its log is in memory. */
  readonly dataDir: string | null;
}

/** Returns the plans of all nodes, the master first. */
export function planNodes(settings: LauncherSettings): readonly [NodePlan, ...NodePlan[]] {
  const { host, dataDir, memory, certificate } = settings;
  const reachable = urlHostOf(host);
  const plan = (role: NodePlan['role'], index: number): NodePlan => {
    const name = index === 0 ? role : `${role}-${index}`;
    const port = settings.port + index;
    const url = `${certificate === null ? 'http' : 'https'}://${reachable}:${port}`;
    return { name, role, port, url, certificate, dataDir: memory ? null : join(dataDir, name) };
  };
  return [plan('master', 0), ...Array.from({ length: settings.secondaries }, (_, at) => plan('secondary', at + 1))];
}

/** Returns the host part of a URL that reaches a server listening on `host`. */
function urlHostOf(host: string): string {
  // A client cannot connect to a wildcard address.
  if (host === '0.0.0.0' || host === '::') return '127.0.0.1';
  return host.includes(':') ? `[${host}]` : host;
}

/**
 * The defaults under `--equal`. An append must not wait for a dead node, so the write concern is a majority.
 * The short AMQP heartbeat limits how long a hung node goes unnoticed.
 */
const ALL_PROMOTABLE_DEFAULTS = { PROMOTABLE: 'true', DEFAULT_W: 'majority', AMQP_HEARTBEAT_S: '2' };

/** The inputs of a node's environment that are known only during the start. */
interface Surroundings {
  readonly broker: Pick<ProvidedBroker, 'amqpUrl' | 'management'>;
  /** The id to pass as LOG_ID, or null to leave the user's LOG_ID as it is. */
  readonly logId: string | null;
  readonly controlUrl: string;
}

/**
 * Returns the environment of a node's process. Fault injection is enabled on every node that can be a
 * secondary, so that the user can experiment.
 */
export function environmentOf(
  node: NodePlan,
  settings: LauncherSettings,
  { broker, logId, controlUrl }: Surroundings,
): Environment {
  const { environment, logLevel, delaysMs } = settings;
  const [master, ...secondaries] = planNodes(settings);
  return {
    ...(settings.isAllPromotable && ALL_PROMOTABLE_DEFAULTS),
    ...environment,
    ...(delaysMs.has(node.name) && { DELAY_MS: `${delaysMs.get(node.name)}` }),
    NODE_ID: node.name,
    HTTP_PORT: `${node.port}`,
    PUBLIC_URL: undefined,
    AMQP_URL: broker.amqpUrl,
    AMQP_URL_FILE: undefined,
    MANAGEMENT_URL: broker.management,
    CONTROL_URL: controlUrl,
    // With an empty list, a restored log would wait for its former members.
    SECONDARIES: secondaries.map(({ name }) => name).join(',') || master.name,
    ...(logId !== null && { LOG_ID: logId }),
    LOG_STORE: node.dataDir === null ? 'memory' : 'disk',
    DATA_DIR: node.dataDir ?? undefined,
    // The node logs at least at `info`, so that its log file can explain a failure. `NodeLog` filters for the
    // terminal.
    LOG_LEVEL: logLevel === 'debug' || logLevel === 'trace' ? logLevel : 'info',
    ...((node.role === 'secondary' || settings.isAllPromotable) && { FAULT_INJECTION: 'true' }),
  };
}

/**
 * Returns the broker addresses with which `checkNodes` validates the settings. Without AMQP_URL, the
 * launcher's own broker is not running yet, so a placeholder stands in for it. That broker brings its own
 * MANAGEMENT_URL, so the user's value is ignored.
 */
function expectedBroker({ AMQP_URL, MANAGEMENT_URL }: Environment): Surroundings['broker'] {
  const amqpUrl = AMQP_URL?.trim();
  return amqpUrl ? { amqpUrl, management: MANAGEMENT_URL } : { amqpUrl: 'amqp://localhost', management: undefined };
}

/**
 * Validates the settings of all nodes by parsing them as the nodes will. Throws a `ConfigError` that names
 * every fault once.
 *
 * @param logId the id of the log in the data folder, or null to use the user's LOG_ID
 */
export function checkNodes(settings: LauncherSettings, logId: string | null): void {
  const surroundings = { broker: expectedBroker(settings.environment), logId, controlUrl: 'http://localhost' };
  const reads = planNodes(settings).map((node) => () => {
    const environment = environmentOf(node, settings, surroundings);
    if (isPromotable(environment)) return readPromotableSettings(node.role, environment);
    return node.role === 'master' ? readMasterSettings(environment) : readSecondarySettings(environment);
  });
  readTogether(...reads);
}
