/** Defines the interface through which the page reads one node's log. Its methods fail with a `Refusal`. */
import type { ConsumerInput } from '#protocol/consumer-input';

export interface Entry {
  readonly seq: number;
  readonly epoch: number;
  readonly id: string;
  /** The time of the append, in milliseconds since 1970 by the master's clock. */
  readonly ts: number;
  readonly message: string;
  readonly stream?: string | undefined;
  readonly version?: number | undefined;
  readonly type?: string | undefined;
  readonly headers?: Readonly<Record<string, string>>;
  /** The position that a consumer stored with this entry. */
  readonly position?: number;
}

/** The parameters of `GET /messages`. */
export interface ReadQuery {
  readonly limit: number;
  readonly from?: number;
  readonly order?: 'desc';
  readonly stream?: string | undefined;
  readonly id?: string;
  readonly committed?: boolean;
}

/** The node's filters. An entry must match all of them. */
export interface EntryFilter {
  readonly prefix?: string | undefined;
  readonly type?: string | undefined;
  /** A header and its exact value, as `NAME:VALUE`. */
  readonly header?: string | undefined;
  /** If false, the positions and fences of consumers are omitted. */
  readonly positions?: false | undefined;
}

/** The last item of a bounded scan for matches. */
export interface ScanEnd {
  /**
   * The seq at which the scan continues. `none` means that no entries are left, and `trimmed` that the
   * remaining entries were trimmed.
   */
  readonly next: number | 'none' | 'trimmed';
}

/** The committed state of a stream, as in `GET /streams/:name`. */
export interface StreamInfo {
  readonly version: number;
  readonly seq: number;
  readonly firstVersion: number;
  readonly position: number | null;
}

/** One answer of `GET /streams`. */
export interface StreamsPage {
  readonly streams: readonly (StreamInfo & { readonly stream: string })[];
  /** The cursor of the next page, or null if the listing is complete. */
  readonly next: StreamsCursor | null;
}

export interface StreamsCursor {
  /** The committed seq that all pages of the listing describe. */
  readonly at: number;
  /** The resume token of the seq `at`. */
  readonly holds: string;
  /** The seq from which the scan continues backwards. */
  readonly from: number;
}

export interface StreamsQuery extends Partial<StreamsCursor> {
  readonly prefix?: string | undefined;
  readonly limit: number;
}

/** A consumer, as `GET /consumers` lists it. docs/reading.md describes the fields. */
export interface ConsumerInfo {
  readonly name: string;
  readonly input: ConsumerInput | null;
  readonly position: number;
  readonly lag: number;
  readonly lagExact: boolean;
  /** The age of the consumer's oldest unhandled entry, or null if it is unknown. */
  readonly waitingMs: number | null;
  readonly trimmed: boolean;
  readonly active: boolean | null;
}

/** The answer of `GET /consumers`. */
export interface ConsumerList {
  readonly consumers: readonly ConsumerInfo[];
  /**
   * The reason why consumers may be missing (the header `Rlog-Incomplete`), or null if the list is complete.
   */
  readonly incomplete: string | null;
}

export interface LogReader {
  /**
   * Yields entries as they arrive; leaving the loop cancels the rest. A descending read ends at the
   * oldest retained entry. A read that starts at a trimmed entry is refused as `trimmed`.
   */
  read(query: ReadQuery): AsyncIterable<Entry>;
  /** Yields up to `limit` matches of a bounded scan, and then a `ScanEnd`. */
  matches(query: ReadQuery, filter: EntryFilter): AsyncIterable<Entry | ScanEnd>;
  stream(name: string): Promise<StreamInfo>;
  streams(query: StreamsQuery): Promise<StreamsPage>;
  consumers(): Promise<ConsumerList>;
}

/** Returns the first entry of a read, or null if there is none. */
export async function readOne(reader: LogReader, query: Omit<ReadQuery, 'limit'>): Promise<Entry | null> {
  let found: Entry | null = null;
  // Reading to the end keeps the connection reusable.
  for await (const entry of reader.read({ ...query, limit: 1 })) found = entry;
  return found;
}

export { isErased } from '#protocol/entry';
export { WRITER_HEADER, writerOf } from '#protocol/writer';
