/** Defines the record of one call of the client or the CLI: the request, and what the caller was told. */
import type { Stored } from '#client/errors';
import type { Entry } from '#protocol/entry';
import type { Selection } from './final-log';

/** The calls without any option for consistency. default-rules.ts sets the `minSeq` of their answers. */
export const DEFAULT_READS = [
  'default read',
  'default stream read',
  'default filtered read',
  'default get',
  'default streamInfo',
  'default streams',
  'default consumers',
] as const;

/** Each of them must succeed at least once in a run. */
export const OPERATIONS = [
  'append',
  'appendMany',
  'waitFor',
  'session.get',
  'read',
  'tail',
  'streamInfo',
  'conditional append',
  'stream read',
  'consume',
  'update',
  'standby',
  'quiet consume',
  'subscribe',
  'filtered tail',
  'filtered read',
  'read from version',
  ...DEFAULT_READS,
  'stale get',
  'rlog append',
  'rlog import',
  'rlog export',
  'rlog backup',
] as const;
export type Operation = (typeof OPERATIONS)[number];

/** After the faults, each actor with one of these must catch up by itself. */
export const LASTING: readonly Operation[] = ['standby', 'quiet consume', 'subscribe', 'filtered tail'];

export interface Request {
  /** An actor that appends through the library has one client. */
  readonly actor: string;
  readonly operation: Operation;
  /** The messages to append, each unique in the run. */
  readonly messages?: readonly string[];
  /** The condition of each message. */
  readonly conditions?: readonly { readonly stream: string; readonly expectedVersion: number }[];
  /** It repeats, with the same ids, a call that failed or one that was acknowledged as committed. */
  readonly repeats?: 'failed' | 'committed';
  /** The entry that it waits for or reads back. */
  readonly awaited?: Placement;
  readonly timeoutMs?: number | undefined;
}

/** The caller was told that its message has this seq. */
export interface Placement {
  readonly message: string;
  readonly seq: number;
  readonly id?: string | undefined;
  readonly epoch?: number | undefined;
  /** False: a failover may lose it. */
  readonly isCommitted: boolean;
}

/** The entries of a read, an export or a backup. */
export interface Copy {
  readonly entries: readonly Entry[];
  readonly isCommitted: boolean;
  /** Bounds of its first seq. They differ where a trim decides it. */
  readonly first: { readonly min: number; readonly max: number };
  /** Bounds of its last seq; the lower one applies if the call succeeded. */
  readonly last: { readonly min: number; readonly max?: number };
}

/** An answer about the committed entries of a stream, which must cover the log up to `minSeq`. */
interface StreamAnswer {
  readonly stream: string;
  readonly minSeq: number;
}

/** The committed entries of a read with a filter or `fromVersion`, which must cover the log up to `minSeq`. */
export interface FilteredCopy {
  readonly selection: Selection;
  readonly order: 'asc' | 'desc';
  readonly from?: number;
  readonly fromVersion?: number;
  readonly limit: number;
  readonly minSeq: number;
  readonly entries: readonly Entry[];
}

/** What one subscription or filtered tail has handed over. */
export interface Feed {
  readonly selection: Selection;
  /** Seq of the token that it started from. */
  readonly after: number;
  /** Each batch, event or progress report, with the seq of its token. */
  readonly steps: { readonly entries: readonly Entry[]; readonly seq: number }[];
  /** `minSeq` was committed before `caughtUp` was called; `reached` is the last step when it resolved. */
  caughtUp?: { readonly minSeq: number; readonly reached: number };
  /** The reason of the reset at which a tail was ended. */
  reset?: string;
}

/** The state of a stream: the number of its entries, the seq of the last, and a hash of all. */
export interface Folded {
  readonly version: number;
  readonly seq: number;
  readonly digest: string;
}

type ByStream<Value> = Readonly<Record<string, Value>>;

/** One run of `decide`. */
export interface Decision {
  readonly states: ByStream<Folded>;
  readonly messages: readonly string[];
}

export interface UpdateRecord {
  /** The version of each snapshot. */
  readonly start: ByStream<number>;
  /** The number of those streams that it writes. */
  readonly written: number;
  /** Committed before the call. */
  readonly minSeq: number;
  /** It has the id of an earlier call, whose decisions come first. */
  readonly isRepeat: boolean;
  readonly decisions: readonly Decision[];
  result?: {
    readonly states: ByStream<Folded>;
    readonly versions: ByStream<number>;
    readonly snapshots: ByStream<{ readonly state: Folded; readonly version: number }>;
  };
}

/** A rejection by the client. */
export interface Failure {
  readonly name: string;
  readonly message: string;
  /** Null: it is not an `RlogError`. */
  readonly stored: Stored | null;
  readonly ids: readonly string[];
  /** Of a `ConsumerError`. */
  readonly reason?: string;
  readonly problem?: {
    readonly type?: string;
    readonly status: number;
    readonly seq?: number;
    /** In place of `seq` for a bulk append. */
    readonly last?: number;
    readonly committed?: boolean;
    /** Of `ids-known`: the lines that are in the log, from 1. */
    readonly lines?: readonly number[];
  };
}

/** Filled in as the answer arrives, so a failed call keeps what it was told before. */
export interface Told {
  placements?: readonly Placement[];
  /** The number of entries that it reported as appended or copied. */
  count?: number;
  /** Bounds that a failed command gave for the number of its lines in the log. */
  storedLines?: { readonly min: number; readonly max: number };
  repeated?: boolean | undefined;
  /** A session's own message, and what `get` returned for its seq. */
  readBack?: { readonly written: string; readonly read: string | null };
  copy?: Copy;
  streamHead?: StreamAnswer & { readonly version: number; readonly seq: number };
  streamCopy?: StreamAnswer & { readonly from: number; readonly entries: readonly Entry[] };
  /**
   * What `get` returned for a seq. Only a committed entry may be shown, and each one up to `minSeq` must be.
   */
  lookup?: { readonly seq: number; readonly entry: Entry | null; readonly minSeq: number };
  /** A complete listing of the streams with a prefix, which must cover the log up to `minSeq`. */
  streamList?: {
    readonly prefix: string;
    readonly streams: readonly { readonly stream: string; readonly version: number; readonly seq: number }[];
    readonly minSeq: number;
  };
  /** The list of the consumers, which must cover the log up to `minSeq`. */
  consumerList?: {
    readonly consumers: readonly { readonly name: string; readonly position: number }[];
    readonly minSeq: number;
  };
  /** The last position of an instance of the consumer. */
  position?: number;
  filteredCopy?: FilteredCopy;
  feed?: Feed;
  update?: UpdateRecord;
  /** The seqs that an instance of the quiet consumer has handled. */
  handled?: readonly number[];
  /** The instance of a consumer was killed rather than stopped. */
  isKilled?: boolean;
  /** The seq of an input that was appended after the faults, and how far the instance got by itself. */
  catchUp?: { readonly due: number; readonly reached: number };
  exit?: { readonly code: number | null; readonly stderr: string };
  /** Whether the output file exists after the command. */
  hasFile?: boolean;
  failure?: Failure;
}

export interface Call extends Request, Told {
  /** Milliseconds since the start of the run. */
  readonly from: number;
  /** Null: it is still open. */
  until: number | null;
  /** When it ended, no node had trimmed this seq or a later one. */
  firstMax?: number;
  /** It was still open well after its `timeoutMs`. */
  isOverdue?: boolean;
}

export function hasSucceeded({ until, failure, exit }: Call): boolean {
  return until !== null && failure === undefined && (exit === undefined || exit.code === 0);
}
