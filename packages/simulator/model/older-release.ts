/** Models how a secondary of a release without format 3 differs on the wire. */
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
