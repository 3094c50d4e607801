/** Reads the login from an AMQP URL as amqplib does, for a connection over AMQP 1.0. */
import { credentials } from 'amqplib/callback_api';

/** Returns the user and password of an AMQP URL, or `guest` for both if the URL has neither. */
export function credentialsOf(url: string): ReturnType<typeof credentials.plain> {
  const { username, password } = new URL(url);
  if (username === '' && password === '') return credentials.plain('guest', 'guest');
  return credentials.plain(decodeURIComponent(username), decodeURIComponent(password));
}
