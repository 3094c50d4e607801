/**
 * Models how a secondary of an older release differs on the wire. That release does not know log format 3,
 * which adds streams, types and headers to entries.
 */
import type { LogRecord } from '#protocol/record';
import type { WireMessage } from '#protocol/wire/messages';

export function asOlderNodeSends(message: WireMessage): WireMessage {
  if (!('knowsStreams' in message)) return message;
  const { knowsStreams: _, ...older } = message;
  return older;
}

/** Returns whether a format record is among the records. An older node drops such a batch or snapshot. */
export function hasFormatRecord(records: readonly LogRecord[]): boolean {
  return records.some(({ control }) => control?.control === 'format');
}
