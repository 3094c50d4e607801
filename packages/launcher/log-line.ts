/** Parses a line of a node's log, and formats it briefly for people. */

/** The fields that every line has, and those of its event. */
export interface LogLine {
  readonly level: number;
  /** ISO 8601. */
  readonly time: string;
  readonly node: string;
  readonly event?: string;
  readonly [field: string]: unknown;
}

/** Null: not a line of our logger. */
export function fieldsOf(text: string): LogLine | null {
  try {
    const line = JSON.parse(text) as LogLine;
    return typeof line.level === 'number' ? line : null;
  } catch {
    return null;
  }
}

/** The event and its own fields, as in `replication.acknowledged seq=3..5 peer=secondary-1`. */
export function compact(line: LogLine): string {
  const { level: _level, time: _time, node: _node, role: _role, msg: _msg, event, first, seq, ...facts } = line;
  const seqs = seq === undefined ? {} : { seq: first === undefined ? seq : `${first}..${seq}` };
  return [event, ...pairsOf({ ...seqs, ...facts })].join(' ');
}

function pairsOf(facts: object): string[] {
  return Object.entries(facts).flatMap(([name, value]) => {
    if (value === null) return [];
    return typeof value === 'object' && !Array.isArray(value) ? pairsOf(value) : `${name}=${value}`;
  });
}
