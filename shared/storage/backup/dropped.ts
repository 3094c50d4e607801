/** Counts what a point-in-time restore drops: the entries of the backups that lie after the restored log. */
import { isNotice, NOTICE_HEADER } from '#protocol/erasure';
import { entryOf, type LogRecord } from '#protocol/record';
import type { BackupFile } from './file';

/** The names of the streams are kept in memory, so the count stops at this number. They take about 60 MiB. */
const STREAMS_MAX = 1_000_000;
const NOTICE_BYTES = Buffer.from(NOTICE_HEADER);

export interface Dropped {
  readonly entries: number;
  /** The streams that lose at least one entry. */
  readonly streams: number;
  /** The erasure notices among the entries. */
  readonly notices: number;
  /** Set if the backups do not show all that is dropped, so the true numbers may be higher. */
  readonly atLeast?: true;
}

/** The backups of a set that continue the restored chain's history, in other chains. */
export interface LaterBackups {
  /** Ascending by their ends. They may overlap, and a trim may have left gaps between them. */
  readonly backups: readonly BackupFile[];
  /** False if the set has further records, in another history or in a damaged chain. */
  readonly isComplete: boolean;
  /**
   * The highest seq below which a later chain of any history has purged the entries, or 1 without a purge.
   */
  readonly purge: number;
}

type Counted = Pick<LogRecord, 'stream'> & { readonly isNotice: boolean };

export class DropCount {
  private entries = 0;
  private notices = 0;
  private readonly streams = new Set<string>();
  /** The entries of an atomic append that has begun before the point, and not ended yet. */
  private openUnit: Counted[] = [];

  /** Notes an entry before the point. It is dropped all the same if the point splits its atomic append. */
  keep(record: LogRecord): void {
    const { part } = record;
    if (part === undefined) return;
    if (part[0] === part[1]) this.openUnit = [];
    else this.openUnit.push(countedOf(record));
  }

  /** Counts an entry after the point. */
  drop(record: LogRecord): void {
    this.count(countedOf(record));
  }

  /**
   * Returns the counts. Call it once, after the last record.
   * @param entries the number of seqs after the restored log, of which the backups may lack some
   * @param isComplete false if further entries may follow those seqs
   */
  summary(entries: number, isComplete: boolean): Dropped {
    for (const entry of this.openUnit) this.count(entry);
    const isExact = isComplete && this.entries === entries && this.streams.size < STREAMS_MAX;
    return { entries, streams: this.streams.size, notices: this.notices, ...(!isExact && { atLeast: true }) };
  }

  private count({ stream, isNotice }: Counted): void {
    this.entries += 1;
    if (isNotice) this.notices += 1;
    if (stream !== undefined && this.streams.size < STREAMS_MAX) this.streams.add(stream);
  }
}

function countedOf({ stream, bytes }: LogRecord): Counted {
  // The search spares almost every entry the JSON parser.
  const hasHeader = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).includes(NOTICE_BYTES);
  return { stream, isNotice: hasHeader && isNotice(entryOf(bytes)) };
}
