/** Encodes control records again from the outline, so that a damaged one needs no copy from another node. */
import { type Control, controlRecord, type LogRecord } from '../record';
import type { OutlineView } from './outline';

/**
 * The orders that a configuration's optional fields can have in its stored line. The master writes them in
 * the order in which it added them to the object, and the outline does not preserve that order.
 */
const FIELD_ORDERS: readonly (readonly string[])[] = [
  ['nodes', 'forced', 'removed'],
  ['nodes', 'removed', 'forced'],
  ['forced', 'nodes', 'removed'],
  ['forced', 'removed', 'nodes'],
  ['removed', 'nodes', 'forced'],
  ['removed', 'forced', 'nodes'],
];

/**
 * Yields each candidate encoding of the control records after `after` and up to `last`, as a map from index
 * to record. The caller finds the right candidate by its checksum.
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
