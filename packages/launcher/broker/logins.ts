/**
 * Defines the users of a broker that we start, as files that RabbitMQ imports at every boot.
 *
 * People use the documented login, which is the same on every such broker. The launcher and its nodes
 * use one that only this broker accepts, so they cannot reach another launcher's broker on its port.
 */
import { createHash, randomBytes } from 'node:crypto';

export interface Login {
  readonly user: string;
  readonly password: string;
}

/** Not guest, whom RabbitMQ admits only from its own machine, which a container is. */
export const DOCUMENTED_LOGIN: Login = { user: 'rlog', password: 'rlog' };

/** The brokers of a cluster share their users, so the user is named after its broker. */
export function newPrivateLogin(broker: string): Login {
  return { user: `${broker}-nodes`, password: randomBytes(16).toString('hex') };
}

/** With definitions to import, RabbitMQ creates neither its default user nor its default vhost. */
export function renderDefinitions(privateLogin: Login): string {
  const users = [userDefinition(DOCUMENTED_LOGIN, ['administrator']), userDefinition(privateLogin, [])];
  const permissions = users.map(({ name }) => ({ user: name, vhost: '/', configure: '.*', write: '.*', read: '.*' }));
  return JSON.stringify({ vhosts: [{ name: '/' }], users, permissions });
}

/** The text of advanced.config. Unlike rabbitmq.conf, it can spell any path: as bytes. */
export function renderImport(definitionsPath: string): string {
  return `[{rabbit, [{load_definitions, <<${Buffer.from(definitionsPath).join(',')}>>}]}].\n`;
}

/** The hash is base64(salt ‖ SHA-256(salt ‖ password)), as in rabbitmq/container-entrypoint.sh. */
function userDefinition({ user, password }: Login, tags: readonly string[]): Record<string, unknown> {
  const salt = randomBytes(4);
  const hash = Buffer.concat([salt, createHash('sha256').update(salt).update(password).digest()]).toString('base64');
  return { name: user, password_hash: hash, hashing_algorithm: 'rabbit_password_hashing_sha256', tags };
}
