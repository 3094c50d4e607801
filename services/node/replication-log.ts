/**
 * Writes the `replication.*` lines of LOG_REPLICATION=true, at a rate that a person can read.
 *
 *     lines ──more than LINES_MAX of a kind in a second──▶ summaries ──a second within that limit──▶ lines
 *
 * Every event is either written or counted in a summary. Lines name seqs, never a client's text.
 */
import type { Logger } from 'pino';
import { logEvent } from '#process/logger';
import type { LogEvent } from '#protocol/log-events';
import type { LogRecord } from '#protocol/record';

/** For each step and peer, so that a script's burst of appends is logged whole in a cluster of any size. */
const LINES_MAX = 30;
const WINDOW_MS = 1_000;

const PREFIX = 'replication.';
type ReplicationEvent = Extract<LogEvent, `${typeof PREFIX}${string}`>;

/** Entries from `first` to `seq`, both included. */
export interface Seqs {
  readonly first: number;
  readonly seq: number;
}

/** The replication lines of one role. */
export class ReplicationLog {
  /** Ends the present second; null: none has begun. */
  private timer: NodeJS.Timeout | null = null;
  private readonly eventsByKind = new Map<string, number>();
  private isSummarising = false;
  /** Of the events in this second that were not written: their numbers, and the entries that they name. */
  private counts: Record<string, number> = {};
  private counted: Seqs | null = null;

  constructor(private readonly logger: Logger) {}

  /** @param seqs null: the event concerns no entry of the log */
  write(event: ReplicationEvent, seqs: Seqs | null, facts: object = {}): void {
    this.timer ??= setTimeout(() => this.flush(), WINDOW_MS).unref();
    const kind = 'peer' in facts ? `${event} ${facts.peer}` : event;
    const events = (this.eventsByKind.get(kind) ?? 0) + 1;
    this.eventsByKind.set(kind, events);
    this.isSummarising ||= events > LINES_MAX;
    if (!this.isSummarising) return logEvent(this.logger, 'info', event, { ...shown(seqs), ...facts });
    const step = event.slice(PREFIX.length);
    this.counts[step] = (this.counts[step] ?? 0) + 1;
    if (seqs === null) return;
    const { first, seq } = this.counted ?? seqs;
    this.counted = { first: Math.min(first, seqs.first), seq: Math.max(seq, seqs.seq) };
  }

  /** Ends the present second, with its summary if it has one. */
  flush(): void {
    if (this.timer !== null) clearTimeout(this.timer);
    if (Object.keys(this.counts).length > 0)
      logEvent(this.logger, 'info', 'replication.summary', { ...shown(this.counted), counts: this.counts });
    this.isSummarising = Math.max(...this.eventsByKind.values()) > LINES_MAX;
    this.timer = this.isSummarising ? setTimeout(() => this.flush(), WINDOW_MS).unref() : null;
    this.eventsByKind.clear();
    this.counts = {};
    this.counted = null;
  }
}

/** The entries among these records; null: all are control records. */
export function seqsOf(records: readonly LogRecord[]): Seqs | null {
  const [first, last] = [records.find(({ control }) => control === null), records.at(-1)];
  return first === undefined || last === undefined ? null : { first: first.seq, seq: last.seq };
}

function shown(seqs: Seqs | null): Partial<Seqs> {
  if (seqs === null) return {};
  return seqs.first < seqs.seq ? { first: seqs.first, seq: seqs.seq } : { seq: seqs.seq };
}
