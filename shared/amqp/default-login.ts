/**
 * Recognises a *default login* of a broker: one that anybody can read in RabbitMQ's manual or in this
 * project's. Whoever reaches such a broker can read and forge the log's messages without a token.
 */
import { unescape as decode } from 'node:querystring';

/** Each of these users has its own name as its default password. */
const USERS = ['guest', 'rlog', 'admin', 'monitor'];

/** Returns whether an AMQP or HTTP URL has a default login. An AMQP URL without a login means `guest`. */
export function hasDefaultLogin(url: string): boolean {
  const { protocol, username, password } = new URL(url);
  if (username === '' && password === '') return protocol.startsWith('amqp');
  return USERS.includes(decode(username)) && decode(password) === decode(username);
}
