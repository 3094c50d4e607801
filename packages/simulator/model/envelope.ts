/**
 * Wraps a wire message for its trip through the simulated broker. The message travels as an object, or as
 * bytes if it is to pass through the real codec.
 */

import { decodeWire, encodeWire, WireError } from '#protocol/wire/codec';
import type { WireMessage } from '#protocol/wire/messages';

export interface Envelope {
  readonly type: string;
  readonly replyTo: string;
  readonly body: WireMessage | Uint8Array;
  /** The approximate size of the message, for queue limits and transfer times. */
  readonly bytes: number;
}

export function pack(message: WireMessage, replyTo: string, asBytes: boolean): Envelope {
  if (asBytes) {
    const body = encodeWire(message);
    return { type: message.type, replyTo, body, bytes: body.length };
  }
  const bytes = message.type === 'entries' ? message.records.reduce((sum, each) => sum + each.bytes.length, 100) : 100;
  return { type: message.type, replyTo, body: message, bytes };
}

/** Returns the message, or null if its bytes are malformed. The receiver then drops it. */
export function unpack({ type, body }: Envelope): WireMessage | null {
  if (!(body instanceof Uint8Array)) return body;
  try {
    return decodeWire(type, body);
  } catch (error) {
    if (error instanceof WireError) return null;
    throw error;
  }
}
