/**
 * Runs a *private node*: a RabbitMQ server from an installed or downloaded package, which shares no state
 * with any other RabbitMQ on the machine. In this file, "node" means a RabbitMQ node.
 *
 * Everything that RabbitMQ would take from the system is overridden: /etc/rabbitmq, /var/lib/rabbitmq,
 * ~/.erlang.cookie, the port 4369 of epmd (Erlang's name service), and the distribution port 25672. The
 * node's name and folders are the same at every start, so the next start finds the queues.
 *
 * Sources: rabbitmq.com/docs/configure (environment variables), rabbitmq-env(7), and the server script.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { delimiter, dirname, extname, isAbsolute, join } from 'node:path';
import type { Environment } from '#process/settings';
import { PRIVATE_FOLDER_MODE } from '#storage/disk/io/file-system';
import { cachedCommandFolders, createCache } from './download/cache';
import type { Command } from './leash/leash';
import { renderImport } from './logins';
import { OwnBroker, type Ports, type StartOptions } from './own-broker';

/** The root folder of the checkout or of the installed package. */
export const ROOT = join(__dirname, extname(__filename) === '.ts' ? '../../..' : '../../../..');
/**
 * The settings that every RabbitMQ of this project uses. The path starts at `ROOT`, because dist/ has no
 * copy.
 */
export const SHARED_CONF = join(ROOT, 'rabbitmq/rabbitmq.conf');

/** The folders in which packages install `rabbitmq-server`. They are not on every user's PATH. */
const SERVER_FOLDERS = ['/usr/sbin', '/usr/local/sbin', '/opt/homebrew/sbin', '/home/linuxbrew/.linuxbrew/sbin'];
/**
 * The server's own script in Debian's and Red Hat's packages, which runs as the user who starts it. On the
 * PATH, these packages put a wrapper that switches to the user rabbitmq.
 */
const INNER_SCRIPT = '/usr/lib/rabbitmq/bin/rabbitmq-server';

/**
 * The folders that may hold that wrapper. A server that is found in any other folder is the user's choice,
 * and takes precedence over `INNER_SCRIPT`.
 */
const WRAPPER_FOLDERS = ['/usr/sbin', '/usr/bin', '/sbin', '/bin'];

/**
 * Returns the paths of the server's script and of epmd, or the reason why no server can be started. An
 * installed server takes precedence over a downloaded one.
 */
export function findServer(
  env: Environment,
  innerScript = INNER_SCRIPT,
): { script: string; epmd: string } | { missing: string } {
  if (process.platform === 'win32') return { missing: 'not run on Windows itself, but in WSL 2' };
  const found = findExecutable('rabbitmq-server', env, SERVER_FOLDERS);
  const isUsersChoice = found !== undefined && !WRAPPER_FOLDERS.includes(dirname(found));
  const script = !isUsersChoice && existsSync(innerScript) ? innerScript : found;
  const epmd = script && findExecutable('epmd', env, [dirname(script), ...ownPathOf(script), '/usr/lib/erlang/bin']);
  if (script && epmd) return { script, epmd };
  const cached = findExecutable('rabbitmq-server', {}, cachedCommandFolders(env));
  if (cached !== undefined) return { script: cached, epmd: join(dirname(cached), 'epmd') };
  if (script === undefined) return { missing: 'not installed' };
  return { missing: `found as ${script}, but without Erlang's epmd: put Erlang's bin folder on the PATH` };
}

/**
 * Returns the folders that a script adds to its own PATH. Homebrew installs RabbitMQ's Erlang outside the
 * user's PATH, and only the server's wrapper names that folder.
 */
function ownPathOf(script: string): string[] {
  try {
    const assignments = [...readFileSync(script, 'utf8').matchAll(/\bPATH=(?:"([^"]*)"|'([^']*)'|(\S*))/g)];
    return assignments.flatMap(([, ...values]) => values.join('').split(':')).filter(isAbsolute);
  } catch {
    // A script that cannot be read names no folder, and the other places may still have Erlang.
    return [];
  }
}

/**
 * Returns the path of the first file called `name` in the folders of the PATH and then in `more`, or
 * undefined.
 */
export function findExecutable(name: string, env: Environment, more: readonly string[]): string | undefined {
  const folders = [...(env.PATH ?? '').split(delimiter), ...more].filter((folder) => folder !== '');
  return folders.map((folder) => join(folder, name)).find(existsSync);
}

/** The settings that the nodes of a RabbitMQ cluster share. */
export interface NodeCluster {
  /** The Erlang cookie, with which the nodes authenticate each other. */
  readonly cookie: string;
  /** The port of the epmd that all nodes share. */
  readonly epmd: number;
  /** The names of the running nodes, which the new node joins at its first start. */
  readonly peers: readonly string[];
}

interface NodeOptions extends StartOptions {
  /** The cluster to join. Without it, the node runs alone. */
  readonly cluster?: NodeCluster | undefined;
}

/**
 * Starts a private node. Returns the reason instead if no server is available.
 *
 * @param found the server to run
 * @throws LaunchError `start-failed` or `port-taken`, or the abort signal's reason
 */
export async function tryPrivateNode(
  options: NodeOptions,
  found = findServer(options.env),
): Promise<OwnBroker | string> {
  if ('missing' in found) return found.missing;
  const { script, epmd } = found;
  const { cluster } = options;
  return OwnBroker.launch(options, ({ dataDir, ports: free, definitions }) => {
    const nodeName = `${options.name}@localhost`;
    const ports = { ...free, epmd: cluster?.epmd ?? free.epmd };
    const link = plainLink(dataDir, options.env);
    const env = {
      ...cleanEnvironment(options.env),
      ...nodeEnvironment(dataDir, nodeName, ports),
      RABBITMQ_MNESIA_BASE: join(link.path, 'mnesia'),
      ...(cluster && { RABBITMQ_ERLANG_COOKIE: cluster.cookie }),
    };
    const log = join(dataDir, 'log', 'console.log');
    // Erlang ignores unknown flags. This flag marks the server's command line, so that `END_LEFTOVER`
    // recognizes it.
    const mark = `replicated_log_node ${nodeName}`;
    options.log(`starting a private RabbitMQ node, ${nodeName}, in ${dataDir}`);
    mkdirSync(env.HOME, { recursive: true, mode: PRIVATE_FOLDER_MODE });
    const definitionsFile = join(dataDir, 'definitions.json');
    return {
      title: `a private node in ${dataDir}`,
      env,
      logs: [env.RABBITMQ_LOGS, log],
      wipe: [['rm', '-rf', join(dataDir, 'mnesia')]],
      storage: { kind: 'private-node', hasData: async () => existsSync(join(dataDir, 'mnesia')) },
      files: {
        [env.RABBITMQ_CONFIG_FILE]:
          renderConf(ports) + (cluster ? renderClusterConf([...cluster.peers, options.name]) : ''),
        [definitionsFile]: definitions,
        [env.RABBITMQ_ADVANCED_CONFIG_FILE]: renderImport(definitionsFile),
        [env.RABBITMQ_ENABLED_PLUGINS_FILE]: '[rabbitmq_management].\n',
      },
      prepare: link.create,
      command: [script, ...`-${mark}`.split(' ')],
      log,
      clear: [
        ['sh', '-c', END_LEFTOVER, 'sh', env.RABBITMQ_PID_FILE, mark],
        // The server starts epmd and leaves it running. epmd refuses to exit while another node uses it.
        [epmd, '-kill'],
        ...link.remove,
      ],
    };
  });
}

/**
 * Returns a path to `folder` that has no special characters. If the folder's own path has some, the result is
 * a symbolic link in the cache, with the commands that create and remove that link.
 *
 * RabbitMQ passes its database folder to `df` through a shell, unquoted, and never finishes booting below a
 * folder such as "Ann's".
 */
function plainLink(folder: string, env: Environment): { path: string; create: Command[]; remove: Command[] } {
  if (/^[\p{L}\w./@+-]+$/u.test(folder)) return { path: folder, create: [], remove: [] };
  const path = join(createCache(env), `data-${createHash('sha256').update(folder).digest('hex').slice(0, 16)}`);
  return { path, create: [['ln', '-s', folder, path]], remove: [['rm', '-f', path]] };
}

/**
 * A shell script that kills a leftover server, which keeps running if its supervisor (leash/leash.ts) is
 * killed. The arguments are the pid file and the marker flag. The pid may have been reused, so the script
 * kills only a process whose command line has that marker.
 */
const END_LEFTOVER = `
pid=$(cat "$1") || exit
command_line() { tr '\\0' ' ' <"/proc/$pid/cmdline" || ps -ww -o args= -p "$pid"; }
while command_line 2>/dev/null | grep -qF "$2"; do kill -KILL "$pid"; sleep 0.1; done`;

/**
 * Returns the node's rabbitmq.conf. The node listens only on loopback, because anybody can read its login in
 * the manual.
 */
export function renderConf({ amqp, management }: Pick<Ports, 'amqp' | 'management'>): string {
  return `# Written at every start: changes made here are lost.
listeners.tcp.local = 127.0.0.1:${amqp}
management.tcp.ip = 127.0.0.1
management.tcp.port = ${management}
# The log is a file in the data folder, and bounded.
log.console = false
log.file.level = info
log.file.rotation.size = ${10 * 2 ** 20}
log.file.rotation.count = 2

${readFileSync(SHARED_CONF, 'utf8')}`;
}

/**
 * Returns the cluster settings for rabbitmq.conf. They follow rabbitmq/container.conf, which explains them,
 * and rabbitmq/container-entrypoint.sh.
 */
function renderClusterConf(names: readonly string[]): string {
  const nodes = names.map((name, at) => `cluster_formation.classic_config.nodes.${at + 1} = ${name}@localhost\n`);
  return `
cluster_partition_handling = autoheal
net_ticktime = 8
cluster_formation.peer_discovery_backend = classic_config
${nodes.join('')}`;
}

/**
 * Returns `env` without the variables meant for another RabbitMQ or Erlang, and without the locale. Under a
 * UTF-8 locale, the server does not boot in a folder whose path is not ASCII.
 */
export function cleanEnvironment(env: Environment): Environment {
  const unwanted = /^(RABBITMQ_|ERL_|ERLANG_|XDG_|LC_|LANG$|LANGUAGE$|NOTIFY_SOCKET$|SYS_PREFIX$)/;
  return Object.fromEntries(Object.entries(env).filter(([name]) => !unwanted.test(name)));
}

/** Returns the variables that confine the node to `dataDir` and to its own ports. */
export function nodeEnvironment(dataDir: string, nodeName: string, ports: Ports) {
  const below = (...parts: string[]) => join(dataDir, ...parts);
  return {
    RABBITMQ_NODENAME: nodeName,
    RABBITMQ_CONF_ENV_FILE: '/dev/null',
    RABBITMQ_CONFIG_FILE: below('rabbitmq.conf'),
    RABBITMQ_CONFIG_FILES: below('conf.d', '*.conf'),
    RABBITMQ_ADVANCED_CONFIG_FILE: below('advanced.config'),
    RABBITMQ_ENABLED_PLUGINS_FILE: below('enabled_plugins'),
    RABBITMQ_GENERATED_CONFIG_DIR: below('generated'),
    RABBITMQ_PLUGINS_EXPAND_DIR: below('plugins'),
    RABBITMQ_MNESIA_BASE: below('mnesia'),
    RABBITMQ_LOG_BASE: below('log'),
    RABBITMQ_LOGS: below('log', 'rabbit.log'),
    RABBITMQ_PID_FILE: below('rabbitmq.pid'),
    RABBITMQ_DIST_PORT: String(ports.distribution),
    // Erlang distribution listens only on loopback. The tuple has no quotes, because the scripts only split
    // the value at spaces.
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: '-kernel inet_dist_use_interface {127,0,0,1}',
    ERL_EPMD_PORT: String(ports.epmd),
    ERL_EPMD_ADDRESS: '127.0.0.1',
    ERL_CRASH_DUMP: below('log', 'erl_crash.dump'),
    // Erlang keeps its cookie in HOME.
    HOME: below('home'),
    // This makes the script `exec` the server, so that signals reach the server itself.
    RUNNING_UNDER_SYSTEMD: 'true',
  };
}
