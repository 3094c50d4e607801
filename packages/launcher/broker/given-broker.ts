/**
 * Provides the *given* broker, which the user names in AMQP_URL. The launcher neither starts nor stops it.
 *
 * `greet` checks that a broker is usable, whether it is given or the launcher's own. The check is a full AMQP
 * handshake, which also verifies the user, password and virtual host. A TCP connection would prove less: a
 * booting RabbitMQ accepts one, and so does a proxy without a backend.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { connect } from 'amqplib';
import type { Environment } from '#process/settings';
import { LaunchError, messageOf } from './launch-error';

const HANDSHAKE_MS_MAX = 5_000;

/**
 * Opens and closes an AMQP connection, and returns the broker's product name and version. Throws if that
 * fails or times out.
 */
export async function greet(url: string): Promise<string> {
  const timeout = delay(HANDSHAKE_MS_MAX, undefined, { ref: false }).then(() => {
    throw new Error(`the handshake took longer than ${HANDSHAKE_MS_MAX} ms`);
  });
  const connection = await Promise.race([connect(url, { timeout: HANDSHAKE_MS_MAX }), timeout]);
  // The handshake has succeeded, so an error event during the close is of no interest.
  connection.on('error', () => undefined);
  const { product, version } = connection.connection.serverProperties;
  await Promise.race([connection.close(), timeout]);
  return `${product} ${version}`;
}

/**
 * Returns a handle for the given broker. Its `reachedUrl` is the first URL that answered, and its
 * `management` is MANAGEMENT_URL.
 *
 * @param urls one or more URLs, separated by commas
 * @throws LaunchError `unreachable` if no URL answers, or the abort signal's reason
 */
export async function useGiven(urls: string, env: Environment, signal?: AbortSignal) {
  const failures: string[] = [];
  for (const url of urls.split(',').map((part) => part.trim())) {
    signal?.throwIfAborted();
    try {
      const description = `${await greet(url)} at ${redact(url)}, given by AMQP_URL`;
      const management = env.MANAGEMENT_URL || undefined;
      return { amqpUrl: urls, reachedUrl: url, management, describe: () => description, stop: async () => undefined };
    } catch (error) {
      failures.push(`  ${redact(url)}: ${messageOf(error)}`);
    }
  }
  failures.unshift('AMQP_URL is set, but no broker can be used there (nothing else is tried):');
  throw new LaunchError(failures.join('\n'), { code: 'unreachable' });
}

/** Hides the password of an address that is shown. The credentials end at the last `@` before the path. */
export function redact(address: string): string {
  return address.replace(/^(\w+:\/\/[^:/]*):[^/]*@/, '$1:…@');
}
