/**
 * Defines the events that a secondary's machine (secondary.ts) takes, and the effects that it returns. The
 * machine does no I/O: a driver performs the effects and reports their completion as events. The machine
 * counts nothing as done until such an event arrives.
 */

import type { HardState } from '#protocol/hard-state';
import type { Dropped } from '#protocol/log/drops';
import type { OutlineView } from '#protocol/log/outline';
import type { FetchEffect, LogEffect } from '#protocol/log/replica-log';
import type { ControlMessage, WireMessage } from '#protocol/wire/messages';
import type { QueueProbe } from './voting/election-timer';

/**
 * The driver's number for a broker delivery. It is null for a batch that needs no settling, such as the
 * answer to a fetch.
 */
export type Tag = number | null;

/**
 * An event that the driver reports. Every `random` is in [0, 1). A `generation` is copied from the write's
 * effect, so that the result of a write that began before a truncation can be ignored.
 */
export type SecondaryEvent =
  /** The node is connected, and consumes its control queue. */
  | { readonly type: 'up' }
  /** The session with the broker has ended, so all delivery tags are void. */
  | { readonly type: 'down' }
  /** The broker has blocked or unblocked its publishers. */
  | { readonly type: 'blocked'; readonly blocked: boolean }
  /** The succession wants this node to ask the voters for pre-votes, or to ask again. */
  | { readonly type: 'preVote'; readonly random: number }
  /** The broker has answered a probe of the master's reply queue. */
  | { readonly type: 'queueProbed'; readonly probe: QueueProbe; readonly isGone: boolean }
  /** Another process runs under this node id. */
  | { readonly type: 'locked' }
  /** The entries queue does not exist, or was deleted while it was consumed. */
  | { readonly type: 'entriesMissing' }
  /** A message from the control queue. `fail` injects an error between the append of a batch and its ack. */
  | { readonly type: 'wire'; readonly message: WireMessage; readonly replyTo: string | null; readonly fail: boolean }
  /** A message from the entries queue. `fail` injects an error between the append of a batch and its ack. */
  | { readonly type: 'delivery'; readonly message: WireMessage; readonly tag: number; readonly fail: boolean }
  /** A linearizable read has arrived. Its `id` must be random, so that no other process uses it. */
  | { readonly type: 'read'; readonly id: string; readonly timeoutMs: number }
  /** A group of records is durable. `checksum` is the running CRC-32 at its last record. */
  | { readonly type: 'stored'; readonly generation: number; readonly checksum: number; readonly random: number }
  /** The store's running CRC-32 at an index that `lookUpChecksum` named. */
  | { readonly type: 'checksum'; readonly index: number; readonly checksum: number }
  /** A group of records could not be stored. If the failure is `fatal`, the store takes no more writes. */
  | {
      readonly type: 'storeFailed';
      readonly generation: number;
      readonly fatal: boolean;
      readonly what: string;
      readonly random: number;
    }
  | { readonly type: 'hardStateSaved'; readonly hardState: HardState }
  /** The write that a `probeDisk` effect ordered has ended, successfully or not. */
  | { readonly type: 'diskProbed' }
  /** The store has deleted trimmed records from the start of the log. */
  | Dropped
  /** A snapshot has arrived intact. `outline` describes the records that it replaces. */
  | { readonly type: 'snapshotTaken'; readonly outline: OutlineView }
  /** Time has passed. `heldBackBatches` is the number of batches that fault injection is holding back. */
  | { readonly type: 'tick'; readonly random: number; readonly heldBackBatches: number }
  /** An operator injects or ends a fault: a paused node takes no batches, but still sends heartbeats. */
  | { readonly type: 'pause'; readonly paused: boolean }
  /** The node is shutting down gracefully. */
  | { readonly type: 'shutdown' };

/** The reason why a secondary has not answered a linearizable read in time. */
export type ReadHindrance =
  /** The node's log differs from the master's, is another log, or the node was removed. */
  | 'differs'
  | 'foreign'
  | 'removed'
  /** The node hears no master. */
  | 'no-master'
  /** The master has not replied with an index. */
  | 'unconfirmed'
  /** The node lacks the record that the master has named, or has not compared its log with the master's. */
  | 'behind'
  /** The node shuts down, changes its role or reopens its store. */
  | 'ended';

export type ReadOutcome =
  /** Readers now see every entry that was acknowledged before the read, as committed up to the seq `head`. */
  | { readonly outcome: 'confirmed'; readonly head: number }
  /** The master is of 0.10.0, and answers no `read` message. */
  | { readonly outcome: 'unsupported' }
  /** `obstacle` is the master's explanation for an `unconfirmed` read, or null if it has given none. */
  | { readonly outcome: 'failed'; readonly hindrance: ReadHindrance; readonly obstacle: string | null };

/** An effect for the driver to perform. The effects of one step are performed in order. */
export type SecondaryEffect =
  | LogEffect
  | FetchEffect
  /** Make the hard state durable, then report `hardStateSaved`. */
  | { readonly do: 'saveHardState'; readonly hardState: HardState }
  /** Write and sync so many bytes beside the log, then report `diskProbed`. */
  | { readonly do: 'probeDisk'; readonly bytes: number }
  /** Answer the linearizable reads with these ids. */
  | { readonly do: 'answerReads'; readonly ids: readonly string[]; readonly outcome: ReadOutcome }
  /** Acknowledge the delivery to the broker. */
  | { readonly do: 'settle'; readonly tag: number }
  /** Return the delivery to the broker after a delay, so that it does not spin. */
  | { readonly do: 'requeue'; readonly tag: number; readonly afterMs: number }
  /** Send the message to the queue `to`, or to the lock's queue if `to` is null. */
  | { readonly do: 'send'; readonly to: string | null; readonly message: WireMessage }
  /** Send to every node that is connected. */
  | { readonly do: 'broadcast'; readonly message: ControlMessage }
  /** Read the store's running CRC-32 at an index, then report `checksum`. */
  | { readonly do: 'lookUpChecksum'; readonly index: number }
  /** Consume the entries queue, in this session and the next ones. */
  | { readonly do: 'consume' }
  | { readonly do: 'stopConsuming' }
  /**
   * Send what is buffered, end the session, and connect again after a pause. The node does so when it meets a
   * master or candidate whose log it cannot follow.
   */
  | { readonly do: 'withdraw' }
  /**
   * Give the store another id, and reopen it. The store was rolled back, and must not count as the same
   * voter.
   */
  | { readonly do: 'renewStore' }
  /** End the process, because the store is broken. */
  | { readonly do: 'halt'; readonly why: string };
