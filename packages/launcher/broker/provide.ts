/**
 * Provides a RabbitMQ for the launcher, the demo, the benchmarks and the tests. The first of these that
 * applies is used:
 *
 * 1. The broker that AMQP_URL names. If that broker does not answer, nothing else is tried.
 * 2. A container, if a Docker engine has the image or can pull it.
 * 3. A private node of an installed `rabbitmq-server`, which is isolated from the system's broker.
 * 4. A private node of a server that apt-get or conda downloads into the user's cache.
 *
 * If none applies, the error tells the user what to install.
 */
import type { Environment } from '#process/settings';
import { LAB } from '../commands';
import { tryContainer } from './docker';
import { useGiven } from './given-broker';
import { tryInstall } from './install';
import { LaunchError } from './launch-error';
import type { OwnBroker, StartOptions } from './own-broker';
import { findExecutable, tryPrivateNode } from './private-node';

/** The ways to start a broker, in the order in which they are tried. */
export const WAYS = ['container', 'private-node', 'install'] as const;
export type Way = (typeof WAYS)[number];

/** Each function resolves with a broker, or with a string that says why its way is not available. */
const ATTEMPTS = { container: tryContainer, 'private-node': tryPrivateNode, install: tryInstall };

export interface ProvideOptions extends StartOptions {
  /**
   * The ways that may be tried; the default is all of them. A broker that AMQP_URL names is used regardless.
   */
  readonly ways?: readonly Way[] | undefined;
}

/** A broker that AMQP_URL names, or one that this process has started. */
export type ProvidedBroker = Awaited<ReturnType<typeof useGiven>> | OwnBroker;

/**
 * Resolves with a broker that serves AMQP. After a failure, nothing that was started is left running.
 *
 * @throws LaunchError, or the abort signal's reason
 */
export async function provideBroker(options: ProvideOptions): Promise<ProvidedBroker> {
  const { env, signal, ways = WAYS } = options;
  if (!/^[\w-]+$/.test(options.name)) throw new RangeError(`a broker cannot be named "${options.name}"`);
  signal?.throwIfAborted();
  const given = env.AMQP_URL?.trim();
  if (given) return useGiven(given, env, signal);
  const refusals = { container: '', 'private-node': '', install: '' };
  for (const way of WAYS) {
    const broker = ways.includes(way) ? await ATTEMPTS[way](options) : 'not wanted by the caller';
    if (typeof broker !== 'string') return broker;
    refusals[way] = broker;
  }
  throw new LaunchError(explainWaysOut(refusals, env), { code: 'no-way' });
}

/**
 * The command that installs RabbitMQ, by package manager. The first manager found on the PATH is suggested.
 */
const INSTALL_COMMANDS = {
  brew: 'brew install rabbitmq',
  'apt-get': 'sudo apt-get install rabbitmq-server',
  dnf: 'sudo dnf install rabbitmq-server',
  zypper: 'sudo zypper install rabbitmq-server',
  pacman: 'sudo pacman -S rabbitmq',
  'wsl.exe': 'wsl --install, then run this inside WSL',
};

const EXAMPLE_URL = 'amqp://user:password@host:5672';

/** Returns the error message that says why each way failed, and what the user can do. */
export function explainWaysOut(refusals: Readonly<Record<Way, string>>, env: Environment): string {
  const install = Object.entries(INSTALL_COMMANDS).find(([manager]) => findExecutable(manager, env, []))?.[1];
  return `No RabbitMQ is available on this machine.
  AMQP_URL          not set
  Docker            ${refusals.container}
  rabbitmq-server   ${refusals['private-node']}
  downloading it    ${refusals.install.replaceAll(/\n */g, '\n'.padEnd(21))}

Do one of these, then run the same command again:
  1. install RabbitMQ:        ${install ?? 'https://www.rabbitmq.com/docs/download'}
  2. start Docker:            https://docs.docker.com/get-docker/
  3. use a running RabbitMQ:  ${process.platform === 'win32' ? `$env:AMQP_URL = '${EXAMPLE_URL}'` : `export AMQP_URL=${EXAMPLE_URL}`}

The lab simulates a cluster in your browser and needs no broker: ${LAB}`;
}
