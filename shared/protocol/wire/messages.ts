/**
 * Defines the kinds and fields of the wire messages between nodes. codec.ts encodes them, and
 * docs/internals/protocol.md explains how they are used.
 *
 * The comment on each kind names its route as "sender → destination". There, `replies` is the master's queue,
 * and `control` is the exchange that broadcasts to all nodes (topology.ts).
 */
import { z } from 'zod';
import { IDENTITY_LENGTH_MAX, type Identity } from '../identity';
import type { LogEnd } from '../log/outline';
import { SLICE_BYTES_MAX } from '../log/slices';
import type { LogRecord } from '../record';
import { REMOVED_MAX } from '../record';
import { NAME_PATTERN } from '../topology';

/** Any whole number of 0 or more: an index, a seq, an epoch, a size or a checksum. */
const uint = z.number().int().min(0).max(Number.MAX_SAFE_INTEGER);
const node = z.string().regex(NAME_PATTERN);
const store = z.string().min(1).max(64);
const httpUrl = z.string().max(2048);
const readId = z.string().min(1).max(64);
const voter = z.object({ node, store });

/**
 * Identifies an epoch (Raft: term) by its number and its random reign. A node that has adopted no epoch yet
 * uses 0 and ''.
 */
export interface EpochId {
  readonly epoch: number;
  readonly reign: string;
}

/** The fields of every message: the epoch that it is sent in, and the log of that epoch. */
export interface Sender extends EpochId {
  /** The identity of the sender's log, or null if the sender is blank. */
  readonly log: Identity | null;
}

/** The most base64 characters in one chunk of a snapshot. */
const PIECE_LENGTH_MAX = 4 * 1024 * 1024;

/** The most characters with which a node explains why a read or an erasure has to wait. */
export const OBSTACLE_LENGTH_MAX = 1_000;

const reign = z.string().max(64);
const log = z.string().min(1).max(IDENTITY_LENGTH_MAX).nullable();
const sender = { epoch: uint, reign, log };

/**
 * The end of the sender's log. `lastLog` is the identity according to the sender's records. It can be an
 * earlier branch than `log`, if the sender has learned of a force but does not have the force's record yet.
 */
const end = { lastIndex: uint, lastEpoch: uint, lastReign: reign, lastLog: log, lastSeq: uint };

/** `memory` if the sender's log is lost when its process exits, and otherwise `disk` (store-kind.ts). */
const storeKind = z.enum(['disk', 'memory']);

/**
 * The name of one of a secondary's sessions with the broker. Each connection has a new name, by which the
 * master tells a late message from a rollback. A node of 0.10.0 names no session.
 */
const session = z.string().min(1).max(64).optional();

/** Present if the sender could become the master: it is PROMOTABLE, and its disk has space for entries. */
const canLead = z.literal(true).optional();
/** Present if the sender can follow a trimmed log, which takes a store that can install a snapshot. */
const knowsTrims = z.literal(true).optional();
const erasureReport = z.object({
  /** The index of the newest erase record that the store has finished, or 0 if there is none. */
  finishedIndex: uint,
  /** The bytes that the store has yet to rewrite. It is absent unless they are known. */
  bytesLeft: uint.exactOptional(),
  /** Why the store cannot finish, as a sentence. It is absent if nothing is in the way. */
  obstacle: z.string().max(OBSTACLE_LENGTH_MAX).exactOptional(),
});
/** How far a node's store has applied the erase records of its log (erasure.ts). */
export type ErasureReport = Readonly<z.infer<typeof erasureReport>>;
/** A node of 0.10.0 sends no such report, and cannot follow a log with an erase record. */
const erasure = erasureReport.optional();
/** The seq of the first entry that the sender retains. It is absent if that is 1. */
const first = uint.optional();
/**
 * The entries between this seq and `first` were bookkeeping (bookkeeping.ts). It is absent if none are known
 * to be.
 */
const lastInput = uint.optional();
/**
 * The effects that a force would have besides the loss of entries, such as an undone trim
 * (log/repair-truncation.ts). `canRun` says whether the remaining log has a configuration under which the
 * sender may lead.
 */
const cut = z.object({ canRun: z.boolean(), undone: z.array(z.string().max(255)) });

/**
 * The zod schema of each kind except `entries`. The fields `head`, `applied`, `first`, `lastInput`,
 * `differsAt`, `purge`, `purged` and those that end in `Seq` are seqs. `from`, `commit` and the fields with
 * `index` in their name are record indexes.
 */
export const wireSchemas = {
  /**
   * secondary → replies. The sender durably holds this epoch's log up to `index`, and its readers see the
   * entries up to the seq `applied`. Acks are cumulative, so the next one makes up for a lost one.
   */
  ack: z.object({
    ...sender,
    node,
    store,
    session,
    index: uint,
    applied: uint,
    /** The `round` of the announcement that this ack answers. It is absent if the ack answers none. */
    round: uint.optional(),
  }),
  /**
   * secondary → replies, at every heartbeat interval. A heartbeat also serves as an ack. Its `index` is 0
   * until the sender has checked its log against that of this epoch's master.
   */
  heartbeat: z.object({
    ...sender,
    node,
    store,
    session,
    index: uint,
    applied: uint,
    httpUrl,
    /** Running CRC-32 of the records' bytes up to `index`, where it is known. */
    checksum: uint.optional(),
    /**
     * The seq of the sender's first entry that differs from the master's, if the sender has found one. The
     * sender has then stopped replicating.
     */
    differsAt: uint.optional(),
    /** The sender's disk has no space for further entries. */
    full: z.literal(true).optional(),
    /**
     * The sender's commit index, sent only while disks are full. A new master may not know the commit index,
     * and needs it to trim.
     */
    commit: uint.optional(),
    /** No entry below this seq is left in the sender's folder. It is absent if that seq is 1. */
    purged: uint.optional(),
    /** A node with a memory store repeats the `storeKind` of its join here, because the join may be lost. */
    storeKind: storeKind.optional(),
    canLead,
    knowsTrims,
    erasure,
  }),
  /** secondary → replies, at start, after each reconnect and when a new epoch is announced. */
  join: z.object({
    ...sender,
    ...end,
    node,
    store,
    session,
    storeKind,
    httpUrl,
    canLead,
    knowsTrims,
    erasure,
    /** Present in the answer to a `renew` that names this session, if the session has ended. */
    ended: session,
  }),
  /**
   * secondary → replies, on a graceful shutdown. The node counts as Unhealthy at once, but stays a member.
   */
  leave: z.object({ ...sender, node, session }),
  /**
   * any node → a node that has the records (Kafka: Fetch). Asks for up to `limit` records from the index
   * `from` on. `lastEpoch` and `lastReign` describe the sender's record before `from`, so that the receiver
   * can detect divergence.
   */
  fetch: z.object({
    ...sender,
    node,
    from: uint.min(1),
    lastEpoch: uint,
    lastReign: reign,
    limit: uint.min(1),
    /**
     * If present, a node answers only if it has this very store, and its log still reaches this end.
     * Otherwise a node that has lost records could make the sender truncate committed ones.
     */
    expects: z.object({ ...end, store }).optional(),
    /**
     * Present if the sender's copy of the records is damaged. Only the node `repair.node` answers, whatever
     * its store and epoch (log/repair-source.ts). The sender's entries end at `lastSeq`, and a force would
     * keep those up to `keptSeq`.
     */
    repair: z.object({ node, keptSeq: uint, lastSeq: uint, cut }).optional(),
    /** The answer is to carry `prevChecksum`. */
    withChecksum: z.literal(true).optional(),
    /**
     * Asks for an answer without records. The answer takes the same route as records do, so it arrives after
     * any that are still on their way.
     */
    probe: z.literal(true).optional(),
    /**
     * A separate queue for the records, so that they delay no other message. The default is the AMQP
     * reply_to.
     */
    answerTo: z.string().min(1).max(255).optional(),
  }),
  /**
   * The answer to a fetch if the two logs differ. In the sender's log, the last epoch that they may share is
   * `endEpoch`, and it ends at `endIndex` (KIP-595: diverging epoch).
   */
  diverged: z.object({
    ...sender,
    endEpoch: uint,
    endReign: reign,
    endIndex: uint,
    /** The asker's record that the fetch named, and that the sender lacks. A node of 0.10.0 omits it. */
    lacks: z.object({ index: uint, epoch: uint, reign }).optional(),
  }),
  /**
   * Answer to a fetch of records that the sender has dropped: its log begins after `baseIndex`. The
   * node that asked needs a snapshot. A fetch of a checksum gets this answer too if the sender's checksums up
   * to `baseIndex` are private (erasure.ts).
   */
  trimmed: z.object({ ...sender, baseIndex: uint }),
  /**
   * a node that needs a snapshot → a node that has it. Asks for the chunk at `offset` of this base's
   * snapshot.
   */
  copy: z.object({ ...sender, baseIndex: uint, offset: uint }),
  /**
   * The answer to `copy`. `bytes` is the chunk in base64, `crc` is the chunk's CRC-32, and `size` is the size
   * of the whole snapshot.
   */
  copied: z.object({
    ...sender,
    baseIndex: uint,
    offset: uint,
    size: uint,
    crc: uint,
    bytes: z.base64().max(PIECE_LENGTH_MAX),
  }),
  /**
   * master → control, periodically and at once after a start. It is the master's heartbeat (Raft: empty
   * AppendEntries).
   */
  announce: z.object({
    ...sender,
    node,
    headIndex: uint,
    head: uint,
    commit: uint,
    first,
    lastInput,
    /**
     * The entries below this seq are to be purged (log/drops.ts). It is absent if nothing is to be purged.
     */
    purge: uint.optional(),
    /**
     * Too few voters have free space, so the master accepts no appends. A member with a full disk may use its
     * reserve (DISK_FREE_MIN) to store the entries that the master has already accepted.
     */
    useReserve: z.literal(true).optional(),
    /** The nodes that an operator has removed. They learn of their removal from this field. */
    removed: z.array(node).max(REMOVED_MAX),
    httpUrl,
    /**
     * Always sent, and read only by a node of 0.10.0. Without it, that node's redirects would not name the
     * log (shared/http/expected-log.ts).
     */
    checksLog: z.literal(true).optional(),
    /** The master replies to `read`. A master of 0.10.0 does not, and omits this field. */
    answersReads: z.literal(true).optional(),
    /** Running CRC-32 of the records' bytes up to `headIndex`, where it is known. */
    checksum: uint.optional(),
    /**
     * The members that may report ready although they have no vote. If the field is absent, all members may:
     * the master runs with QUORUM_APPEND=false.
     */
    learners: z.array(voter).max(1024).optional(),
    /** The master steps down now, and the named node is to lead next (Raft thesis §3.10: TimeoutNow). */
    successor: node.optional(),
    /**
     * Present if all nodes of this log are promotable. A standby master with a fixed role then never leads.
     */
    equal: z.literal(true).optional(),
    /**
     * Present while a linearizable read waits. Each node that follows this epoch answers at once, with an ack
     * that repeats this number.
     */
    round: uint.optional(),
    /**
     * The master cannot commit, because it hears no majority or its disk finishes no write. This announcement
     * restarts no election timer, with one exception for a slow disk (`storing`).
     */
    stalled: z.literal(true).optional(),
    /**
     * Present if the master is stalled only by its disk, which has completed no sync for `ms`. The pending
     * sync has at most `bytes`. A node whose own disk is not much faster still restarts its election timer.
     */
    storing: z.object({ ms: uint, bytes: uint.max(SLICE_BYTES_MAX) }).optional(),
    /**
     * The master is handling a large request and may pause, so the receiver raises a short election timeout
     * to the default.
     */
    busy: z.literal(true).optional(),
  }),
  /**
   * secondary → replies. Asks up to which index the sender must hold the log before it answers its
   * linearizable reads (Raft thesis §6.4). `id` is random, and the reply repeats it.
   */
  read: z.object({ ...sender, node, store, id: readId }),
  /**
   * The reply to `read`. The record at `index` is committed, and no entry after it was acknowledged before the
   * request left. A reply with an `obstacle` instead says why the request has to wait.
   */
  readable: z.object({
    ...sender,
    id: readId,
    index: uint.optional(),
    first,
    lastInput,
    obstacle: z.string().max(OBSTACLE_LENGTH_MAX).optional(),
  }),
  /**
   * promotable secondary → control. Asks whether the voters would take part in an election (Raft thesis
   * §9.6). `round` is random, and the answers repeat it.
   */
  prevote: z.object({ ...sender, node, round: uint, end: z.object(end) }),
  /**
   * The answer to `prevote`. It is granted if the voter has not heard a master lately either, and would not
   * be a better successor itself.
   */
  prevoted: z.object({ ...sender, node, store, round: uint, granted: z.boolean() }),
  /** master → control: Raft's RequestVote. */
  claim: z.object({ ...sender, ...end, node, store }),
  /** secondary → the vote request's reply_to: Raft's RequestVote reply. */
  vote: z.object({
    ...sender,
    node,
    store,
    granted: z.boolean(),
    /** The epoch of the vote request. */
    claimed: uint,
    ...end,
    storeKind,
    /** The voters of the newest configuration in the sender's log. */
    voters: z.array(voter).max(1024),
    first,
    lastInput,
    canLead,
  }),
  /**
   * master → one secondary. The secondary has come back with fewer records than it had acked, so it must take
   * a new store id. `session` is the session whose join showed that. If it has ended, the join may only have
   * been late, and the secondary joins again instead.
   */
  renew: z.object({ ...sender, node, store, session }),
  /**
   * master → control, during a force. A node that finds no copy of its damaged record at `index` sets aside
   * its log from that record's unit on.
   */
  abandon: z.object({ ...sender, index: uint }),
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
  /** The index before the first record, which is 0 at the start of the log. */
  readonly prevIndex: number;
  /** The epoch of the record at `prevIndex`, or 0 at the start of the log. */
  readonly prevEpoch: number;
  /** The reign of the record at `prevIndex`, or '' at the start of the log. */
  readonly prevReign: string;
  /** The sender's commit index when the message was sent. It is 0 in the answer to a repair. */
  readonly commit: number;
  readonly records: readonly LogRecord[];
  /**
   * The running CRC-32 of the sender's records up to `prevIndex`. It is present only in the answer to a fetch
   * with `withChecksum`.
   */
  readonly prevChecksum?: number;
  /**
   * The name of the node that answers. It is present only in the answer to a fetch with both `repair` and
   * `probe`, and tells the asker that this node has the record.
   */
  readonly probed?: string;
}

/** Any wire message. */
export type WireMessage = PlainMessage | EntriesMessage;
type WireType = WireMessage['type'];
/** The wire message of one kind. */
export type MessageOf<Type extends WireType> = Extract<WireMessage, { readonly type: Type }>;
/** The messages about leadership that a node broadcasts on the control exchange. */
export type ControlMessage = MessageOf<'announce' | 'claim' | 'prevote'>;
/** Every message that can be broadcast: those about leadership, and those of a repair. */
export type Broadcast = ControlMessage | MessageOf<'fetch' | 'abandon'>;
/** The messages that a master receives from a member, or from a node that wants to become one. */
export type MemberMessage = MessageOf<'ack' | 'heartbeat' | 'join' | 'leave' | 'fetch' | 'vote'>;

/** Whether both name the same epoch: the number and the reign. */
export function isSameEpoch(a: EpochId, b: EpochId): boolean {
  return a.epoch === b.epoch && a.reign === b.reign;
}

/**
 * Returns a fetch with its `answerTo` set. Returns the message unchanged if it is no fetch, or if `answerTo`
 * is null.
 */
export function withAnswerQueue<Message extends WireMessage>(message: Message, answerTo: string | null): Message {
  return message.type === 'fetch' && answerTo !== null ? { ...message, answerTo } : message;
}

/** Converts the `last…` fields of a message to a `LogEnd`. */
export function endOf({ lastIndex, lastEpoch, lastReign, lastLog }: Omit<EndFields, 'lastSeq'>): LogEnd {
  return { index: lastIndex, epoch: lastEpoch, reign: lastReign, log: lastLog };
}

/** Converts a `LogEnd` to the `last…` fields of a message. */
export function endFields({ index, epoch, reign, log }: LogEnd, lastSeq: number): EndFields {
  return { lastIndex: index, lastEpoch: epoch, lastReign: reign, lastLog: log, lastSeq };
}

interface EndFields {
  readonly lastIndex: number;
  readonly lastEpoch: number;
  readonly lastReign: string;
  readonly lastLog: Identity | null;
  readonly lastSeq: number;
}
