/** Compares log records, and describes them for the messages of the checkers. */
import type { LogRecord } from '#protocol/record';

const decoder = new TextDecoder();

export function isSame(a: LogRecord, b: LogRecord): boolean {
  if (a === b || a.bytes === b.bytes) return true;
  return a.epoch === b.epoch && a.index === b.index && isEqual(a.bytes, b.bytes);
}

/** Returns whether further parts of the record's unit must follow it. */
export function isInsideUnit(record: LogRecord | undefined): boolean {
  return record?.part !== undefined && record.part[0] < record.part[1];
}

export function positionOf({ index, epoch }: LogRecord): string {
  return `record ${index} of epoch ${epoch}`;
}

export function lineOf({ bytes }: LogRecord): string {
  return decoder.decode(bytes);
}

function isEqual(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let at = 0; at < a.length; at += 1) if (a[at] !== b[at]) return false;
  return true;
}
