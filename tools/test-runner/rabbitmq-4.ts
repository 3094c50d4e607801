/**
 * Finds the RabbitMQ 4 that `.ci/rabbitmq-4` installs. A variable names it, not PATH, so that the
 * other tests keep their older broker.
 */
import { existsSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';

/** Returns a PATH on which its commands and its Erlang come first, or why there is none. */
export function findRabbitmq4(env: NodeJS.ProcessEnv): { readonly path: string } | { readonly missing: string } {
  const prefix = env.RLOG_TEST_RABBITMQ_4;
  if (!prefix) return { missing: 'RLOG_TEST_RABBITMQ_4 is not set (see CONTRIBUTING.md)' };
  const scripts = resolve(prefix, 'lib/rabbitmq/sbin');
  if (!existsSync(join(scripts, 'rabbitmq-server')))
    return { missing: `RLOG_TEST_RABBITMQ_4 is set, but ${scripts} has no rabbitmq-server` };
  return { path: [scripts, resolve(prefix, 'bin'), env.PATH].join(delimiter) };
}
