/**
 * Recognizes the texts with which RabbitMQ refuses something, extracts the limits that they name, and
 * suggests remedies to the operator. The texts are those of RabbitMQ 3.10 to 4.3.
 */

/**
 * Returns the broker's `max_message_size` in bytes, if the text is its refusal of a larger message. Returns
 * null for any other text.
 */
export function sizeLimitIn(said: string): number | null {
  const match = /message size \d+ is larger than configured max size (\d+)/.exec(said);
  return match === null ? null : Number(match[1]);
}

/** Returns true if the text says that the connection limit of the user or vhost is reached. */
export function isConnectionLimit(said: string): boolean {
  return /connection limit \(\d+\) is reached/.test(said);
}

/** Returns a remedy that can be appended to the broker's own text, or '' if no remedy is known. */
export function remedyOf(said: string): string {
  if (/Login was refused|Login failed/i.test(said))
    return '. The user or the password in AMQP_URL is wrong (percent-encoded UTF-8 in a URL)';
  const vhost = /vhost '?(.+?)'? not found/.exec(said)?.[1];
  if (vhost !== undefined) return `. Create it: rabbitmqctl add_vhost ${quoted(vhost)}`;
  if (isConnectionLimit(said))
    return '. A node needs two connections, or one where the broker allows no more (AMQP_CONNECTIONS=1): raise the limit (rabbitmqctl set_vhost_limits, set_user_limits)';
  const denied = /access to (?:.* in )?vhost '(.*?)' refused for user '(.*?)'/.exec(said);
  if (denied === null) return '';
  const [, where = '/', user = ''] = denied;
  return `. Grant it: rabbitmqctl set_permissions --vhost ${quoted(where)} ${quoted(user)} <configure> <write> <read>, see docs/operations/rabbitmq.md`;
}

/** Quotes a word for the shell, if necessary. */
function quoted(word: string): string {
  return /^[\w./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

/**
 * Returns true if the broker closed a connection because one of its channel processes crashed. Its other 541
 * errors state a cause.
 */
export function isBrokerCrash(said: string): boolean {
  return said.includes('541 (INTERNAL-ERROR) with message "INTERNAL_ERROR"');
}
