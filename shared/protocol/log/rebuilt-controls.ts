/** Encodes control records again from the outline, so that a damaged one needs no copy from another node. */
import { type Control, controlRecord, type LogRecord } from '../record';
import type { OutlineView } from './outline';

/** A configuration has its optional fields in the order in which it gained them. The outline forgets that. */
const FIELD_ORDERS: readonly (readonly string[])[] = [
  ['nodes', 'forced', 'removed'],
  ['nodes', 'removed', 'forced'],
  ['forced', 'nodes', 'removed'],
  ['forced', 'removed', 'nodes'],
  ['removed', 'nodes', 'forced'],
  ['removed', 'forced', 'nodes'],
];

/**
 * The possible encodings of the control records after `after` and up to `last`, each by index. Only a
 * checksum tells which is right.
 */
export function* rebuiltControls(outline: OutlineView, after: number, last: number): Generator<Map<number, LogRecord>> {
  const { controls } = outline.factsUpTo(last, after);
  const hasConfiguration = controls.some(({ control }) => control.control === 'members');
  for (const order of hasConfiguration ? FIELD_ORDERS : [[]]) {
    const records = new Map<number, LogRecord>();
    for (const { index, control } of controls) {
      const fields = Object.entries(control);
      if (control.control === 'members') fields.sort(([a], [b]) => order.indexOf(a) - order.indexOf(b));
      const position = { index, epoch: outline.epochAt(index) ?? 0, seq: outline.seqAt(index) };
      records.set(index, controlRecord(position, Object.fromEntries(fields) as Control));
    }
    yield records;
  }
}
