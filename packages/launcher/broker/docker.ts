/**
 * Runs RabbitMQ in a container, through the `docker` command. Every start creates a new container with the
 * current settings and ports, and every stop removes it. The broker's data lives in a named volume, which is
 * kept unless the broker is temporary.
 */

import { createHash } from 'node:crypto';
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { runCommand } from './command';
import { messageOf } from './launch-error';
import type { Command } from './leash/leash';
import { OwnBroker, type StartOptions } from './own-broker';
import { SHARED_CONF } from './private-node';

/**
 * The image, which rabbitmq/Dockerfile uses too. The minor version is pinned, because the data in a volume
 * can neither skip a minor version nor be downgraded.
 */
export const IMAGE = 'rabbitmq:4.4-management';

const DEFINITIONS = '/etc/rabbitmq/definitions.json';

/** The wait for the Docker engine. Docker Desktop needs up to 10 s to wake from its resource saver. */
const ENGINE_MS = 15_000;
/** The user is told about a wait that lasts this long. A running engine answers within milliseconds. */
const SLOW_ENGINE_MS = 2_000;
/** The timeout for the first line of output of a pull, which shows that the registry answers. */
const REGISTRY_MS = 15_000;
/** The timeout of a whole pull, which allows for about 100 MB over a slow connection. */
const PULL_MS = 30 * 60_000;

type DockerOptions = Pick<StartOptions, 'env' | 'log' | 'signal'>;

/**
 * Checks that a local Docker engine has the image, and pulls the image if necessary. Returns the reason why
 * no container can run, or undefined if one can.
 *
 * @throws the abort signal's reason
 */
export async function whyNoContainer(options: DockerOptions): Promise<string | undefined> {
  const { env, log, signal } = options;
  const timeout = AbortSignal.timeout(ENGINE_MS);
  const either = AbortSignal.any([timeout, ...(signal ? [signal] : [])]);
  // The signal ends both commands at one deadline.
  const docker = (...args: string[]) =>
    runCommand(['docker', ...args], { env, signal: either, timeoutMs: 2 * ENGINE_MS });
  const notice = setTimeout(() => log(`waiting up to ${ENGINE_MS / 1000} s for Docker to answer`), SLOW_ENGINE_MS);
  try {
    const host = await docker('context', 'inspect', '--format', '{{.Endpoints.docker.Host}}');
    // A remote engine would publish the broker's ports on the loopback of its own machine.
    if (!/^(unix|npipe):|^tcp:\/\/(localhost|127\.)/.test(host)) return 'the engine is on another machine';
    if ((await docker('image', 'ls', '--quiet', IMAGE)) !== '') return undefined;
  } catch (error) {
    signal?.throwIfAborted();
    if (timeout.aborted) return `no answer within ${ENGINE_MS / 1000} s`;
    return (error as NodeJS.ErrnoException).code === 'ENOENT' ? 'not installed' : firstLine(error);
  } finally {
    clearTimeout(notice);
  }
  log(`a Docker engine answers; pulling ${IMAGE}`);
  const failure = await pullImage(options);
  if (failure) log(`the pull failed, continuing without Docker: ${failure}`);
  return failure && `${IMAGE} cannot be pulled: ${failure}`;
}

/**
 * Pulls the image. Returns the reason for a failure, or undefined on success.
 *
 * @throws the abort signal's reason
 */
export async function pullImage(options: DockerOptions, registryMs = REGISTRY_MS): Promise<string | undefined> {
  const { env, log, signal } = options;
  const silence = new AbortController();
  const timer = setTimeout(() => silence.abort(new Error(`no progress in ${registryMs / 1000} s`)), registryMs);
  const onLine = (line: string) => {
    clearTimeout(timer);
    log(`  ${line}`);
  };
  try {
    const either = AbortSignal.any([silence.signal, ...(signal ? [signal] : [])]);
    await runCommand(['docker', 'pull', IMAGE], { env, signal: either, timeoutMs: PULL_MS, onLine });
    return undefined;
  } catch (error) {
    signal?.throwIfAborted();
    return firstLine(error);
  } finally {
    clearTimeout(timer);
  }
}

function firstLine(error: unknown): string {
  return messageOf(error).split('\n')[0] ?? '';
}

/**
 * Starts a broker in a container. Returns the reason instead if Docker is unusable or the container does not
 * come up.
 *
 * @throws the abort signal's reason
 */
export async function tryContainer(options: StartOptions): Promise<OwnBroker | string> {
  const refusal = await whyNoContainer(options);
  if (refusal !== undefined) return refusal;
  try {
    return await startContainer(options);
  } catch (error) {
    options.signal?.throwIfAborted();
    options.log(`the container did not come up, continuing without Docker: ${messageOf(error)}`);
    return 'the container did not come up';
  }
}

function startContainer(options: StartOptions): Promise<OwnBroker> {
  return OwnBroker.launch(options, ({ dataDir, ports, definitions }) => {
    // The name includes a hash of the data folder, so that two checkouts do not take over each other's
    // container.
    const name = `replicated-log-${options.name}-${createHash('sha256').update(dataDir).digest('hex').slice(0, 8)}`;
    const log = join(dataDir, 'log', 'container.log');
    const conf = `${readFileSync(SHARED_CONF, 'utf8')}\nload_definitions = ${DEFINITIONS}\n`;
    const copy = (target: string, text: string): Command => {
      const file = join(dataDir, basename(target));
      writeFileSync(file, text);
      // `docker cp` keeps the mode and makes root the owner, so a strict umask would lock the broker out.
      chmodSync(file, 0o644);
      return ['docker', 'cp', file, `${name}:${target}`];
    };
    options.log(`starting the container ${name} of ${IMAGE}`);
    return {
      title: `container ${name}`,
      env: options.env,
      logs: [log],
      // `wipe` deletes the broker's data. `clear`, which runs before each start and after each exit, removes
      // the container but keeps the named volume.
      wipe: [['docker', 'volume', 'rm', '--force', `${name}-data`]],
      storage: { kind: 'container', hasData: () => mayHaveVolume(`${name}-data`, options) },
      files: {},
      prepare: [
        ['docker', ...createArguments({ name, ...ports })],
        // The files are copied instead of mounted, because the engine may be unable to see or read this
        // user's folders.
        copy('/etc/rabbitmq/conf.d/90-replicated-log.conf', conf),
        copy(DEFINITIONS, definitions),
      ],
      command: ['docker', 'start', '--attach', name],
      halt: ['docker', 'stop', name],
      log,
      clear: [['docker', 'rm', '--force', '--volumes', name]],
    };
  });
}

/** Resolves with false only if the engine says that the volume does not exist. */
function mayHaveVolume(volume: string, { env }: DockerOptions): Promise<boolean> {
  const command = ['docker', 'volume', 'ls', '--quiet', '--filter', `name=${volume}`];
  return runCommand(command, { env, timeoutMs: ENGINE_MS }).then(
    (names) => names !== '',
    () => true,
  );
}

export function createArguments(spec: { name: string; amqp: number; management: number }): string[] {
  return [
    ...['create', '--name', spec.name, '--label', 'replicated-log=broker'],
    // The host name is fixed, because RabbitMQ derives its node name and the folder of its data from it.
    ...['--hostname', 'replicated-log', '--volume', `${spec.name}-data:/var/lib/rabbitmq`],
    // The ports are reachable only from this machine.
    ...['--publish', `127.0.0.1:${spec.amqp}:5672`, '--publish', `127.0.0.1:${spec.management}:15672`],
    IMAGE,
  ];
}
