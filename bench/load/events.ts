/** The load of every measurement: JSON events with escapes and non-ASCII text, each with a UUID. */
import { randomUUID } from 'node:crypto';
import { requestOf } from './http-connection';

const ORDER = { type: 'OrderPlaced', order: 7, city: 'Київ', items: [{ sku: 'A-17', qty: 2 }], total: 19.9 };

/** About 100 bytes. */
export const EVENT = JSON.stringify(ORDER);

/** The same order with as many items as make it about `bytes` long. */
export function eventOf(bytes: number): string {
  const itemBytes = JSON.stringify(ORDER.items).length - 1;
  const length = 1 + Math.max(0, Math.round((bytes - Buffer.byteLength(EVENT)) / itemBytes));
  return JSON.stringify({ ...ORDER, items: Array.from({ length }, () => ORDER.items[0]) });
}

export interface AppendShape {
  /** Default 2. */
  readonly w?: number;
  /** Default 1, which is sent as JSON; more are sent as NDJSON. */
  readonly lines?: number;
  /** Default true. */
  readonly hasIds?: boolean;
  readonly message?: string;
  /** More members for the next line of this client: ASCII JSON with a trailing comma. */
  readonly members?: (client: number) => string;
}

/** Builds the next request of the client with this number. */
export type NextRequest = (client: number) => Buffer;

export function appendRequests(shape: AppendShape = {}): NextRequest {
  const { w = 2, lines = 1, hasIds = true, message = EVENT, members } = shape;
  const type = lines === 1 ? 'application/json' : 'application/x-ndjson';
  // Encoded once and kept as one character per byte: the generator shares its cores with the nodes.
  const rest = Buffer.from(`"message":${JSON.stringify(message)}}\n`).toString('latin1');
  const [path, start] = lines === 1 ? ['/messages', `{"w":${w},`] : [`/messages?w=${w}`, '{'];
  return (client) => {
    let body = '';
    for (let line = 0; line < lines; line += 1)
      body += `${start}${hasIds ? `"id":"${randomUUID()}",` : ''}${members?.(client) ?? ''}${rest}`;
    return requestOf('POST', path, { type, bytes: Buffer.from(body, 'latin1') });
  };
}
