/**
 * Defines the users of a broker that the launcher starts, as files that RabbitMQ imports at every boot.
 *
 * People use the *documented* login, which is the same on every such broker, unless the nodes need a
 * credential: its password is then random (password.ts). The launcher and its nodes use a *private* login
 * that only this broker accepts. They therefore cannot connect to another launcher's broker, even if that
 * broker has taken over the port.
 */
import { createHash, randomBytes } from 'node:crypto';

export interface Login {
  readonly user: string;
  readonly password: string;
}

/**
 * The user is not `guest`, because RabbitMQ admits `guest` only from its own machine. For a broker in a
 * container, the host is another machine.
 */
export const DOCUMENTED_LOGIN: Login = { user: 'rlog', password: 'rlog' };

/**
 * Returns a login with a random password. The user is named after its broker, because the brokers of a
 * RabbitMQ cluster share their users and would otherwise overwrite each other's password.
 */
export function newPrivateLogin(broker: string): Login {
  return { user: `${broker}-nodes`, password: randomPassword() };
}

/** Returns 128 random bits as hex digits, which need no escaping in a URL. */
export function randomPassword(): string {
  return randomBytes(16).toString('hex');
}

/**
 * Returns the definitions to import, as JSON. They include the vhost `/`, because a RabbitMQ that imports
 * definitions creates neither its default user nor its default vhost.
 */
export function renderDefinitions(privateLogin: Login, peoplesLogin: Login): string {
  const users = [userDefinition(peoplesLogin, ['administrator']), userDefinition(privateLogin, [])];
  const permissions = users.map(({ name }) => ({ user: name, vhost: '/', configure: '.*', write: '.*', read: '.*' }));
  return JSON.stringify({ vhosts: [{ name: '/' }], users, permissions });
}

/**
 * Returns an advanced.config that imports the definitions. Unlike rabbitmq.conf, that file can express any
 * path, as a list of bytes.
 */
export function renderImport(definitionsPath: string): string {
  return `[{rabbit, [{load_definitions, <<${Buffer.from(definitionsPath).join(',')}>>}]}].\n`;
}

/** The hash is base64(salt ‖ SHA-256(salt ‖ password)), as in rabbitmq/container-entrypoint.sh. */
function userDefinition({ user, password }: Login, tags: readonly string[]): Record<string, unknown> {
  const salt = randomBytes(4);
  const hash = Buffer.concat([salt, createHash('sha256').update(salt).update(password).digest()]).toString('base64');
  return { name: user, password_hash: hash, hashing_algorithm: 'rabbit_password_hashing_sha256', tags };
}
