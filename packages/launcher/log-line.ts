/** Parses a line of a node's log, and formats it briefly for people. */

/** A parsed log line: the fields that every line has, and those of its event. */
export interface LogLine {
  readonly level: number;
  /** The time in ISO 8601 format. */
  readonly time: string;
  readonly node: string;
  readonly event?: string;
  readonly [field: string]: unknown;
}

/** Parses a line of a node's output. Returns null if the line does not come from the JSON logger. */
export function fieldsOf(text: string): LogLine | null {
  try {
    const line = JSON.parse(text) as LogLine;
    return typeof line.level === 'number' ? line : null;
  } catch {
    return null;
  }
}

/** Formats the event and its own fields, as in `replication.acknowledged seq=3..5 peer=secondary-1`. */
export function compact(line: LogLine): string {
  const { level: _level, time: _time, node: _node, role: _role, msg: _msg, event, first, seq, ...facts } = line;
  const seqs = seq === undefined ? {} : { seq: first === undefined ? seq : `${first}..${seq}` };
  return [event, ...pairsOf({ ...seqs, ...facts })].join(' ');
}

/** Returns `name=value` for each field that is not null. Nested objects are flattened. */
function pairsOf(facts: object): string[] {
  return Object.entries(facts).flatMap(([name, value]) => {
    if (value === null) return [];
    return typeof value === 'object' && !Array.isArray(value) ? pairsOf(value) : `${name}=${value}`;
  });
}
