/**
 * Writes the `replication.*` log lines of LOG_REPLICATION=true, at a rate that a person can read.
 *
 * Each event normally gets a line. If one kind of event occurs more than `LINES_MAX` times in a second, all
 * events are only counted, and each second gets one summary. Single lines resume after a second within that
 * limit. Lines name seqs, never a client's text.
 */
import type { Logger } from 'pino';
import { logEvent } from '#process/logger';
import type { LogEvent } from '#protocol/log-events';
import type { LogRecord } from '#protocol/record';

/**
 * The number of lines a second for one kind of event. A kind is a *step* of replication, such as `stored`,
 * together with its peer. A script's burst of appends is thus logged in full in a cluster of any size.
 */
const LINES_MAX = 30;
const WINDOW_MS = 1_000;

const PREFIX = 'replication.';
type ReplicationEvent = Extract<LogEvent, `${typeof PREFIX}${string}`>;

/** The entries from `first` to `seq`, both included. */
export interface Seqs {
  readonly first: number;
  readonly seq: number;
}

/** The replication lines of one role. */
export class ReplicationLog {
  /** The timer that ends the present second, or null if no second has begun. */
  private timer: NodeJS.Timeout | null = null;
  private readonly eventsByKind = new Map<string, number>();
  private isSummarising = false;
  /** The number of events in this second that got no line, by step. */
  private counts: Record<string, number> = {};
  /** The range of the entries that those events name, or null if they name none. */
  private counted: Seqs | null = null;

  constructor(private readonly logger: Logger) {}

  /** Logs or counts an event. `seqs` is null if the event concerns no entry of the log. */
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

/** Returns the range of the entries among these records, or null if all are control records. */
export function seqsOf(records: readonly LogRecord[]): Seqs | null {
  const first = records.find(({ control }) => control === null);
  // A control record has the seq of the last entry before it, so the last record may be of either kind.
  const last = records.at(-1);
  return first === undefined || last === undefined ? null : { first: first.seq, seq: last.seq };
}

function shown(seqs: Seqs | null): Partial<Seqs> {
  if (seqs === null) return {};
  return seqs.first < seqs.seq ? { first: seqs.first, seq: seqs.seq } : { seq: seqs.seq };
}
