/** Indexes the log that all nodes hold at the end of a run, trimmed entries included. */
import type { Entry } from '#protocol/entry';

/** An entry has to match every member. */
export interface Selection {
  readonly stream?: string;
  readonly prefix?: string;
  readonly types?: readonly string[];
  readonly positions?: false;
}

export class FinalLog {
  /** The entries that store a position, by the name of their consumer. */
  readonly positions = new Map<string, Entry[]>();
  private readonly byMessage = new Map<string, Entry[]>();
  private readonly bySelection = new Map<string, readonly Entry[]>();

  constructor(readonly entries: readonly Entry[]) {
    for (const entry of entries) {
      const { message, stream = '', position } = entry;
      this.byMessage.set(message, [...this.all(message), entry]);
      if (position !== undefined) this.positions.set(stream, [...(this.positions.get(stream) ?? []), entry]);
    }
  }

  at(seq: number): Entry | undefined {
    return this.entries[seq - 1];
  }

  all(message: string): readonly Entry[] {
    return this.byMessage.get(message) ?? [];
  }

  stream(name: string): readonly Entry[] {
    return this.select({ stream: name });
  }

  select(selection: Selection): readonly Entry[] {
    const key = JSON.stringify(selection);
    const entries = this.bySelection.get(key) ?? this.entries.filter((entry) => matches(entry, selection));
    this.bySelection.set(key, entries);
    return entries;
  }

  has(message: string): boolean {
    return this.byMessage.has(message);
  }
}

/** Restates the filters, so that the product's code does not judge itself. */
function matches(entry: Entry, { stream, prefix, types, positions }: Selection): boolean {
  if (stream !== undefined && entry.stream !== stream) return false;
  if (prefix !== undefined && !entry.stream?.startsWith(prefix)) return false;
  if (types !== undefined && !types.includes(entry.type ?? '')) return false;
  return positions !== false || (entry.position === undefined && entry.type !== 'rlog.fence');
}

/** The number of entries up to this seq, in a list that is in the order of the log. */
export function countUpTo(entries: readonly Entry[], seq: number): number {
  let [low, high] = [0, entries.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((entries[middle] as Entry).seq <= seq) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** A message for a report, without its padding. */
export function quote(message: string | null | undefined): string {
  return typeof message === 'string' ? `"${message.replace(/\.+$/, '')}"` : 'nothing';
}
