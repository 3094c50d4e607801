/**
 * Lists the bytes that precede each member's value in an entry's JSON line, in the order of the line.
 * scanner.ts expects these bytes.
 */
import type { Entry, EveryField } from '../entry';

const encoder = new TextEncoder();

export const KEYS = {
  seq: encoder.encode('{"seq":'),
  epoch: encoder.encode(',"epoch":'),
  id: encoder.encode(',"id":'),
  ts: encoder.encode(',"ts":'),
  part: encoder.encode(',"part":['),
  stream: encoder.encode(',"stream":'),
  version: encoder.encode(',"version":'),
  type: encoder.encode(',"type":'),
  headers: encoder.encode(',"headers":'),
  position: encoder.encode(',"position":'),
  message: encoder.encode(',"message":'),
} satisfies EveryField<Entry>;
