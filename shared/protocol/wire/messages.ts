/**
 * Defines the wire messages between nodes: their kinds and fields. docs/internals/protocol.md says
 * which kind goes where; codec.ts encodes them.
 */
import { z } from 'zod';
import { IDENTITY_LENGTH_MAX, type Identity } from '../identity';
import type { LogEnd } from '../log/outline';
import { SLICE_BYTES_MAX } from '../log/slices';
import type { LogRecord } from '../record';
import { REMOVED_MAX } from '../record';
import { NAME_PATTERN } from '../topology';

const position = z.number().int().min(0).max(Number.MAX_SAFE_INTEGER);
const node = z.string().regex(NAME_PATTERN);
const store = z.string().min(1).max(64);
const httpUrl = z.string().max(2048);
const voter = z.object({ node, store });

/**
 * The epoch that a node follows (Raft: currentTerm): the pair is its name. 0 and '' for a node that has
 * adopted none yet.
 */
export interface EpochId {
  readonly epoch: number;
  readonly reign: string;
}

/** The fields of every message: the epoch that it is sent in, and the log of that epoch. */
export interface Sender extends EpochId {
  /**
   * Identity of the sender's log; null when the sender is blank. A message without the field is of
   * an older release, and is dropped.
   */
  readonly log: Identity | null;
}

/** Characters of a piece of a snapshot. */
const PIECE_LENGTH_MAX = 4 * 1024 * 1024;

const reign = z.string().max(64);
const log = z.string().min(1).max(IDENTITY_LENGTH_MAX).nullable();
const sender = { epoch: position, reign, log };

/**
 * The end of the sender's log. `lastLog` is the identity of its records, which may lag behind
 * `log`.
 */
const end = { lastIndex: position, lastEpoch: position, lastReign: reign, lastLog: log, lastSeq: position };

/** Whether the log in the sender's store is lost with its process (store-kind.ts): `memory`, or not. */
const storeKind = z.enum(['disk', 'memory']);

/** The sender could become the master: PROMOTABLE, and its disk takes entries. Left out: it could not. */
const canLead = z.literal(true).optional();
/**
 * The sender can follow a log that was trimmed: it understands trim records, and its disk takes a
 * snapshot. Releases up to 0.2 do not say so.
 */
const knowsTrims = z.literal(true).optional();
/** The sender can follow a log of format 3. Left out: it runs an older release. */
const knowsStreams = z.literal(true).optional();
/** Seq of the first entry that the sender retains. Left out: 1, or an earlier release. */
const first = position.optional();
/** The entries between this seq and `first` were bookkeeping. Left out: none are known to be. */
const lastInput = position.optional();
/**
 * The field `cut` tells what a force would truncate besides entries (log/repair-truncation.ts). Releases up
 * to 0.6.0 omit it.
 */
const cut = z.object({ canRun: z.boolean(), undone: z.array(z.string().max(255)) }).optional();

/**
 * The zod schema of each kind except `entries`. `head`, `applied`, `lastSeq`, `differsAt`, `purge` and
 * `purged` are seqs, `limit` is a number of records, the other positions indexes or epochs by their
 * name.
 */
export const wireSchemas = {
  /**
   * secondary → replies. The sender holds this epoch's log up to `index`. Acks are cumulative, so
   * the next one makes up for a lost one. `applied` is a seq.
   */
  ack: z.object({
    ...sender,
    node,
    store,
    index: position,
    applied: position,
    /** Of the announcement that this message answers; left out: it answers none. */
    round: position.optional(),
  }),
  /**
   * secondary → replies, every interval. Also an ack: `index` is 0 while the log is not yet checked
   * against this epoch's.
   */
  heartbeat: z.object({
    ...sender,
    node,
    store,
    index: position,
    applied: position,
    /** Not read. A master of an earlier build drops a heartbeat without it, so it is sent as 0. */
    buffered: position.optional(),
    httpUrl,
    /** Running CRC-32 of the records' bytes up to `index`, where it is known. */
    checksum: position.optional(),
    /**
     * Seq of the sender's first entry that differs from the master's, when it has found one; it has
     * stopped applying.
     */
    differsAt: position.optional(),
    /** The sender's disk takes no further entries. */
    full: z.literal(true).optional(),
    /** While disks are full: the sender's commit index. A new master may not know it, and needs it to trim. */
    commit: position.optional(),
    /** No entry below this seq is in the sender's folder. Left out: 1, or an earlier release. */
    purged: position.optional(),
    /** Repeats a join's `memory`, because the join may be lost. */
    storeKind: storeKind.optional(),
    canLead,
    knowsTrims,
    knowsStreams,
  }),
  /** secondary → replies, at start, after each reconnect and when a new epoch is announced. */
  join: z.object({ ...sender, ...end, node, store, storeKind, httpUrl, canLead, knowsTrims, knowsStreams }),
  /** secondary → replies, when it stops in order: Unhealthy at once, still a member. */
  leave: z.object({ ...sender, node }),
  /**
   * A node without some records → a node that has them (Kafka: Fetch): send records from `from` on.
   * The sender's record before `from` is of `lastEpoch` and `lastReign`.
   */
  fetch: z.object({
    ...sender,
    node,
    from: position.min(1),
    lastEpoch: position,
    lastReign: reign,
    limit: position.min(1),
    /**
     * Only a node with this very store, whose log still ends there or later, answers: that another
     * log lacks a record proves nothing.
     */
    expects: z.object({ ...end, store }).optional(),
    /**
     * The sender's copy is damaged, and only `node` answers, from any store and epoch (log/repair-source.ts).
     * A force would keep the sender's entries up to `keptSeq`, of `lastSeq`. Releases up to 0.5.0 go by `expects`.
     */
    repair: z.object({ node, keptSeq: position, lastSeq: position, cut }).optional(),
    /** The answer is to carry `prevChecksum`. */
    withChecksum: z.literal(true).optional(),
    /**
     * The answer is to carry no records. It takes the path of the records, so it arrives after those that
     * are on their way. Releases up to 0.4.0 answer with records.
     */
    probe: z.literal(true).optional(),
    /** The queue for the records, on which they delay no other message. Left out: the reply_to. */
    answerTo: z.string().min(1).max(255).optional(),
  }),
  /**
   * Answer to a fetch when the logs differ: the sender's log has `endEpoch` up to `endIndex`
   * (KIP-595: diverging epoch).
   */
  diverged: z.object({ ...sender, endEpoch: position, endReign: reign, endIndex: position }),
  /**
   * Answer to a fetch of records that the sender has dropped: its log begins after `baseIndex`. The
   * node that asked needs a snapshot.
   */
  trimmed: z.object({ ...sender, baseIndex: position }),
  /** A node that needs the snapshot of this base → a node that has it: send the piece at `offset`. */
  copy: z.object({ ...sender, baseIndex: position, offset: position }),
  /** Answer to `copy`. `size`: of the whole snapshot; `crc`: CRC-32 of the bytes, which are in base64. */
  copied: z.object({
    ...sender,
    baseIndex: position,
    offset: position,
    size: position,
    crc: position,
    bytes: z.base64().max(PIECE_LENGTH_MAX),
  }),
  /**
   * master → control, every interval and at once after a start (Raft: empty AppendEntries).
   * `commit` and `headIndex` are indexes, `head` is a seq.
   */
  announce: z.object({
    ...sender,
    node,
    headIndex: position,
    head: position,
    commit: position,
    first,
    lastInput,
    /** The entries below this seq are to be purged (log/drops.ts). Left out: none. */
    purge: position.optional(),
    /**
     * Too few voters have free space, so the master accepts no appends. The entries that it has accepted may
     * be stored in the reserve of a full disk.
     */
    useReserve: z.literal(true).optional(),
    /** Nodes that an operator has removed; this message tells them. */
    removed: z.array(node).max(REMOVED_MAX),
    httpUrl,
    /** Running CRC-32 of the records' bytes up to `headIndex`, where it is known. */
    checksum: position.optional(),
    /**
     * The members that may report ready without a vote. Left out: all may, because the master is of an
     * earlier release or runs with QUORUM_APPEND=false.
     */
    learners: z.array(voter).max(1024).optional(),
    /** The master ends its leadership now, and this node is to lead next (Raft thesis §3.10: TimeoutNow). */
    successor: node.optional(),
    /** All nodes of this log are promotable, so a master beside them never leads. Otherwise it is absent. */
    equal: z.literal(true).optional(),
    /**
     * A linearizable read waits: whoever follows this epoch answers at once, with an ack that has this
     * number. Nodes that do not know the field do not answer.
     */
    round: position.optional(),
    /**
     * The master cannot commit: it hears no majority, or its disk finishes no write. This announcement
     * restarts no election timer, except as `storing` says.
     */
    stalled: z.literal(true).optional(),
    /**
     * Only the disk is in the way: it has completed no sync for `ms`, with up to `bytes` in it. That
     * restarts the timer of a node whose own disk is not much faster.
     */
    storing: z.object({ ms: position, bytes: position.max(SLICE_BYTES_MAX) }).optional(),
    /** The master has a large request and may pause, so an election timeout below the default is raised to it. */
    busy: z.literal(true).optional(),
  }),
  /**
   * promotable secondary → control: would the voters take part in an election (Raft thesis §9.6)?
   * `round` is random, and the answers repeat it. Releases up to 0.4.0 leave out the end of their log.
   */
  prevote: z.object({ ...sender, node, round: position, end: z.object(end).optional() }),
  /** Answer to `prevote`. `granted`: the sender has not heard a master lately either, and is no better successor. */
  prevoted: z.object({ ...sender, node, store, round: position, granted: z.boolean() }),
  /** master → control: Raft's RequestVote. */
  claim: z.object({ ...sender, ...end, node, store }),
  /** secondary → the vote request's reply_to: Raft's RequestVote reply. */
  vote: z.object({
    ...sender,
    node,
    store,
    granted: z.boolean(),
    /** The epoch of the vote request. */
    claimed: position,
    ...end,
    storeKind,
    /** The voters of the newest configuration in the sender's log. */
    voters: z.array(voter).max(1024),
    first,
    lastInput,
    canLead,
    /** A vote may be all that a master hears of a node before it bootstraps a log. */
    knowsStreams,
  }),
  /**
   * master → one secondary: it came back with less than it had acked, so it must become another
   * store.
   */
  renew: z.object({ ...sender, node, store }),
  /** master → control, during a force: a node that finds no copy of this damaged record sets aside its log from there. */
  abandon: z.object({ ...sender, index: position }),
} as const;

type Schemas = typeof wireSchemas;
type PlainMessage = {
  [Kind in keyof Schemas]: { readonly type: Kind } & Readonly<z.infer<Schemas[Kind]>>;
}[keyof Schemas];

/**
 * master → all members, or → the queue that a fetch named: Raft's AppendEntries. The records follow
 * `prevIndex` without gaps.
 */
export interface EntriesMessage extends Sender {
  readonly type: 'entries';
  /** Index before the first record; 0 at the start of the log. */
  readonly prevIndex: number;
  /** Epoch of the record at `prevIndex`; 0 at 0. */
  readonly prevEpoch: number;
  /** Reign of the record at `prevIndex`; '' at 0. */
  readonly prevReign: string;
  /** The master's commit index when the message was sent. */
  readonly commit: number;
  readonly records: readonly LogRecord[];
  /**
   * Running CRC-32 of the sender's records up to `prevIndex`; only in the answer to a fetch that
   * asked for it.
   */
  readonly prevChecksum?: number;
  /** Only in the answer to the probe of a repair: the node that answers. */
  readonly probed?: string;
}

/** Any wire message. */
export type WireMessage = PlainMessage | EntriesMessage;
type WireType = WireMessage['type'];
/** The wire message of one kind. */
export type MessageOf<Type extends WireType> = Extract<WireMessage, { readonly type: Type }>;
/** What a node sends to all nodes at once. */
export type ControlMessage = MessageOf<'announce' | 'claim' | 'prevote'>;
/** That, or a message of a repair. */
export type Broadcast = ControlMessage | MessageOf<'fetch' | 'abandon'>;
/** What a master takes from a member, or from a node that wants to be one. */
export type MemberMessage = MessageOf<'ack' | 'heartbeat' | 'join' | 'leave' | 'fetch' | 'vote'>;

/** Whether both name the same epoch: the number and the reign. */
export function isSameEpoch(a: EpochId, b: EpochId): boolean {
  return a.epoch === b.epoch && a.reign === b.reign;
}

/** Whether the sender can follow a log of format 3; null: this kind of message does not say. */
export function senderKnowsStreams(message: WireMessage): boolean | null {
  const isSaid = message.type === 'heartbeat' || message.type === 'join' || message.type === 'vote';
  return isSaid ? message.knowsStreams === true : null;
}

/** Names the queue for the records in a fetch. Other messages stay as they are; so does a fetch with null. */
export function withAnswerQueue<Message extends WireMessage>(message: Message, answerTo: string | null): Message {
  return message.type === 'fetch' && answerTo !== null ? { ...message, answerTo } : message;
}

/** The end of a log, from the fields of a message. */
export function endOf({ lastIndex, lastEpoch, lastReign, lastLog }: Omit<SaidEnd, 'lastSeq'>): LogEnd {
  return { index: lastIndex, epoch: lastEpoch, reign: lastReign, log: lastLog };
}

/** The end of a log, as the fields of a message. */
export function saidEnd({ index, epoch, reign, log }: LogEnd, lastSeq: number): SaidEnd {
  return { lastIndex: index, lastEpoch: epoch, lastReign: reign, lastLog: log, lastSeq };
}

interface SaidEnd {
  readonly lastIndex: number;
  readonly lastEpoch: number;
  readonly lastReign: string;
  readonly lastLog: Identity | null;
  readonly lastSeq: number;
}
