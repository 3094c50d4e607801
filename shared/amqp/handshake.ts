/**
 * Works around two flaws in the handshake of amqplib 2.x, for connection.ts.
 *
 * - A broker that refuses a connection gives its reason in connection.close: a missing vhost, a missing
 *   permission or a connection limit. After connection.open, amqplib drops that text and reports "Expected
 *   ConnectionOpenOk". amqplib has no hook for this, so a method of its connection class is wrapped to read
 *   the frame first. If a version of amqplib lacks that method, only the text is lost.
 * - amqplib decodes the user and password of a URL as Latin-1, while RabbitMQ compares them as UTF-8.
 */
import { dirname, join } from 'node:path';
import { credentials } from 'amqplib/callback_api';

interface Frame {
  readonly id?: number;
  readonly fields?: { readonly replyCode?: number; readonly replyText?: string };
}

type Take = (error: unknown, frame: Frame | null) => void;

interface Handshaking {
  step?(take: Take): void;
}

/** Class 10, method 50 of AMQP 0-9-1. */
const CONNECTION_CLOSE = (10 << 16) + 50;

/** Makes amqplib report the broker's own code and text. Must be called once per process. */
export function keepReasonOfClose(): void {
  // The package's `exports` hide this file, but they do not apply to an absolute path.
  const path = join(dirname(require.resolve('amqplib')), 'lib/connection.js');
  const { Connection } = require(path) as { readonly Connection?: { readonly prototype: Handshaking } };
  const step = Connection?.prototype.step;
  if (Connection === undefined || step === undefined) return;
  Connection.prototype.step = function (this: Handshaking, take: Take): void {
    step.call(this, (error, frame) => {
      if (frame?.id === CONNECTION_CLOSE) take(refusalOf(frame), null);
      else take(error, frame);
    });
  };
}

/** Returns the user and password of an AMQP URL, or `guest` for both if the URL has neither. */
export function credentialsOf(url: string): ReturnType<typeof credentials.plain> {
  const { username, password } = new URL(url);
  if (username === '' && password === '') return credentials.plain('guest', 'guest');
  return credentials.plain(decodeURIComponent(username), decodeURIComponent(password));
}

/** Builds the error that amqplib would report for an open connection, with the reply code as its `code`. */
function refusalOf({ fields = {} }: Frame): Error {
  const { replyCode: code, replyText = '' } = fields;
  return Object.assign(new Error(replyText), { code });
}
