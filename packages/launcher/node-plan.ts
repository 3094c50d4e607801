/** Which nodes there will be, where each listens and stores, and its environment. Pure. */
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
  /** For clients on this machine. */
  readonly url: string;
  /** Files in PEM form; null: it speaks plain HTTP. */
  readonly certificate: LauncherSettings['certificate'];
  /** null: in memory. */
  readonly dataDir: string | null;
}

/** The master first. */
export function planNodes(settings: LauncherSettings): readonly [NodePlan, ...NodePlan[]] {
  const { host, dataDir, memory, certificate } = settings;
  // A wildcard is no address to call.
  const reachable = host === '0.0.0.0' || host === '::' ? '127.0.0.1' : host.includes(':') ? `[${host}]` : host;
  const plan = (role: NodePlan['role'], index: number): NodePlan => {
    const name = index === 0 ? role : `${role}-${index}`;
    const port = settings.port + index;
    const url = `${certificate === null ? 'http' : 'https'}://${reachable}:${port}`;
    return { name, role, port, url, certificate, dataDir: memory ? null : join(dataDir, name) };
  };
  return [plan('master', 0), ...Array.from({ length: settings.secondaries }, (_, at) => plan('secondary', at + 1))];
}

/** Where any node may lead, an append must not wait for one that is dead, nor a hang last for long. */
const ALL_PROMOTABLE_DEFAULTS = { PROMOTABLE: 'true', DEFAULT_W: 'majority', AMQP_HEARTBEAT_S: '2' };

/** What is known once the launcher has a broker. */
interface Surroundings {
  readonly broker: Pick<ProvidedBroker, 'amqpUrl' | 'management'>;
  /** null: LOG_ID is the environment's. */
  readonly logId: string | null;
  readonly controlUrl: string;
}

/** Secondaries take faults, to try things on. */
export function environmentOf(
  node: NodePlan,
  settings: LauncherSettings,
  { broker, logId, controlUrl }: Surroundings,
): Environment {
  const { environment, logLevel, delaysMs } = settings;
  const [, ...secondaries] = planNodes(settings);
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
    SECONDARIES: secondaries.map(({ name }) => name).join(','),
    ...(logId !== null && { LOG_ID: logId }),
    LOG_STORE: node.dataDir === null ? 'memory' : 'disk',
    DATA_DIR: node.dataDir ?? undefined,
    // The log files always have what explains a failure.
    LOG_LEVEL: logLevel === 'debug' || logLevel === 'trace' ? logLevel : 'info',
    ...((node.role === 'secondary' || settings.isAllPromotable) && { FAULT_INJECTION: 'true' }),
  };
}

/** The broker that the user names; one of our own is not there yet, and has no settings of the user's. */
function expectedBroker({ AMQP_URL, MANAGEMENT_URL }: Environment): Surroundings['broker'] {
  const amqpUrl = AMQP_URL?.trim();
  return amqpUrl ? { amqpUrl, management: MANAGEMENT_URL } : { amqpUrl: 'amqp://localhost', management: undefined };
}

/**
 * Reads the settings of all nodes as they will. Throws a `ConfigError` that names every fault once.
 * @param logId of the log in the data folder; null: LOG_ID is the environment's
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
