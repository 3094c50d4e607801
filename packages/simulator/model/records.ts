/** Compares log records, and describes them for the messages of the checkers. */
import { entryOf, type LogRecord } from '#protocol/record';

const decoder = new TextDecoder();

/** The cached results of `erasureViewOf`, by the bytes of the record. */
const erasureViews = new WeakMap<Uint8Array, ErasureView>();

interface ErasureView {
  readonly isBlank: boolean;
  /** The fields that an erasure must keep, as JSON. */
  readonly kept: string;
}

/**
 * Returns whether two records have the same bytes, or one is the blank of the other. checks/erasure-book.ts
 * makes sure that only selected entries ever have a blank.
 */
export function isSame(a: LogRecord, b: LogRecord): boolean {
  if (a === b || a.bytes === b.bytes) return true;
  if (a.epoch !== b.epoch || a.index !== b.index) return false;
  return isEqual(a.bytes, b.bytes) || (isBlank(a) !== isBlank(b) && erasureViewOf(a).kept === erasureViewOf(b).kept);
}

/**
 * Returns whether the record is an erased entry. The checkers use this, so it shares no code with the
 * product.
 */
export function isBlank(record: LogRecord): boolean {
  return erasureViewOf(record).isBlank;
}

function erasureViewOf({ bytes }: LogRecord): ErasureView {
  const known = erasureViews.get(bytes);
  if (known !== undefined) return known;
  const { message, headers, ...kept } = entryOf(bytes);
  const view = {
    isBlank: message === '' && JSON.stringify(headers) === '{"rlog-erased":"true"}',
    kept: JSON.stringify(kept),
  };
  erasureViews.set(bytes, view);
  return view;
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
