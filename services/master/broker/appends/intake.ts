/**
 * Appends the deliveries of one consumer channel to the log, in the order of the queue. queue.ts creates an
 * intake whenever it starts to consume.
 *
 * Deliveries take *turns*: a delivery is submitted when its predecessor has a position in the log or is
 * rejected. A turn normally takes a few microtasks, so deliveries still share a disk write, and they wait for
 * their write concerns concurrently. If the master refuses a delivery temporarily, the delivery keeps its
 * turn and is retried in place. Requeuing it would let others overtake it, and would count against the
 * delivery limit of a quorum queue.
 *
 * With `quorumAppend`, a message is rejected only after a majority has confirmed that this master still
 * leads, because a newer master might accept the message. An append whose condition has failed, such as
 * `expectedSeq`, keeps its turn until that confirmation. If the confirmation fails, the append can thus be
 * retried before any later delivery.
 *
 * An intake ends when an entry that already had its position may have been lost, because the epoch changed or
 * a write failed. Nothing is submitted after that, and the broker redelivers every unsettled message with the
 * same id.
 */

import { setMaxListeners } from 'node:events';
import { pause } from '#amqp/session';
import type { Trace } from '#amqp/trace';
import { PROBLEM_KINDS, type Problem } from '#http/problem';
import { MAYBE_STORED_BEFORE } from '#http/refusal';
import type { WaitingClient } from '#http/wait-signal';
import { committedAt, problemOfOutcome } from '#master/appends/answer';
import { loneSurrogatesIn } from '#master/appends/lone-surrogates';
import type { SeqOfId } from '#master/core/admission/idempotency';
import { type AppendRequest, isUnmetCondition, type Outcome } from '#master/core/append';
import type { MasterPort } from '#master/ports';
import type { DeliveryHandle } from '#node/consumer/queue-consumer';
import { messagingAttributes } from '#node/tracing/messaging';
import type { GrantsFile } from '#process/grants/file';
import { type RetryPolicy, retryDelayMs } from '#protocol/retry-policy';
import type { Topology } from '#protocol/topology';
import type { QueuePublisher } from '../queue-publisher';
import { answerOf, answerTo, moveTo, problemAnswer, type QueueAppendAnswer } from './answers';
import type { DirectReplies } from './direct-replies';
import { type Disposition, dispositionOf } from './disposition';
import { type AppendMessage, entryIn, lacksTypeHeader, readAppend } from './message';
import { UnconvertibleDelivery } from './screening';
import { authorize, mayLookUp } from './user-grant';

/**
 * The backoff after a refusal. It is short, because an overload usually ends with the next disk write or
 * confirm.
 */
const RETRY: RetryPolicy = { delayMsMin: 2, delayMsMax: 100 };
/** The delay before a retry after an exception, such as an unreadable record. */
const RETRY_AFTER_ERROR_MS = 1_000;
/**
 * The delivery counts at which a message is copied to the rejected queue as a precaution. By default, a
 * quorum queue drops a message after its 20th redelivery. There are several counts, because any one delivery
 * may be lost with its connection.
 */
const LAST_REDELIVERIES: readonly unknown[] = [16, 17, 18, 19, 20];

/** No log can reach this `expectedSeq`, so an append with it can only find an entry, and never create one. */
const LOOKUP_ONLY = Number.MAX_SAFE_INTEGER;

/** The reason on a precautionary copy. The original message is still processed as usual. */
const AT_DELIVERY_LIMIT: Problem = {
  kind: PROBLEM_KINDS.recovering,
  detail:
    'a copy of an append that is near the delivery limit of its queue and may or may not reach the log; ' +
    'publish it again with the same message_id',
};

export interface IntakeOptions {
  readonly master: Pick<MasterPort, 'append' | 'awaitConcern' | 'confirmRead' | 'replication' | 'reader' | 'readiness'>;
  readonly seqOfId: SeqOfId;
  readonly topology: Topology;
  readonly logName: string;
  readonly messageBytesMax: number;
  /** If false, this master leads without votes and accepts appends without a quorum (QUORUM_APPEND). */
  readonly quorumAppend: boolean;
  /** Without grants, every publisher may append to any stream. */
  readonly grants?: GrantsFile | undefined;
  readonly trace: Trace;
}

interface IntakeChannel {
  readonly publisher: QueuePublisher;
  /** The queue may have the broker's default delivery limit. */
  readonly hasDeliveryLimit: boolean;
  readonly directReplies: DirectReplies;
  /** Called when the broker has confirmed a copy in the rejected queue. */
  readonly onRejected: (message: AppendMessage, problem: Problem) => void;
  /** Closes the consumer's channel. */
  readonly close: () => void;
}

interface Delivery {
  readonly message: AppendMessage;
  readonly handle: DeliveryHandle;
  /** Lets the next delivery be submitted. It is null once the turn has been passed. */
  passTurn: (() => void) | null;
}

/** The deliveries of one consumer channel in one epoch. */
export class Intake {
  /** The number of unsettled deliveries. */
  held = 0;
  private readonly epoch: number;
  private readonly ended = new AbortController();
  /** Resolves when the newest delivery has passed its turn. */
  private lastTurn: Promise<void> = Promise.resolve();

  constructor(
    private readonly options: IntakeOptions,
    private readonly channel: IntakeChannel,
  ) {
    this.epoch = options.master.reader.position().epoch;
    setMaxListeners(0, this.ended.signal);
  }

  get isOver(): boolean {
    const isSameEpoch = this.options.master.reader.position().epoch === this.epoch;
    return this.ended.signal.aborted || !this.channel.publisher.isOpen || !isSameEpoch;
  }

  /** Closes the channel, which makes the broker requeue the unsettled deliveries. */
  end(): void {
    if (this.ended.signal.aborted) return;
    this.ended.abort();
    this.channel.close();
  }

  /** Processes a delivery in its turn. Resolves when the delivery is settled or the intake has ended. */
  async take(message: AppendMessage, handle: DeliveryHandle): Promise<void> {
    const delivery: Delivery = { message, handle, passTurn: null };
    const turn = this.lastTurn;
    this.lastTurn = new Promise((resolve) => {
      delivery.passTurn = resolve;
    });
    this.held += 1;
    if (this.isNearDeliveryLimit(message)) void this.copyToRejected(delivery, AT_DELIVERY_LIMIT);
    await turn;
    if (await this.retryStep(delivery, () => this.finish(delivery))) handle.settle();
    else this.end();
    passTurn(delivery);
    this.held -= 1;
  }

  private isNearDeliveryLimit({ properties }: AppendMessage): boolean {
    return this.channel.hasDeliveryLimit && LAST_REDELIVERIES.includes(properties.headers?.['x-delivery-count']);
  }

  /** Returns true while this intake is still responsible for the delivery, and can settle it. */
  private holds({ handle }: Delivery): boolean {
    return !handle.hasLeft && !this.isOver;
  }

  /**
   * Retries a step for as long as it throws. Returns its result, or false once the delivery is no longer
   * held.
   */
  private async retryStep(delivery: Delivery, step: () => Promise<boolean>): Promise<boolean> {
    while (this.holds(delivery)) {
      try {
        return await step();
      } catch (error) {
        if (!this.holds(delivery)) break;
        const reason = error instanceof Error ? error.message : String(error);
        this.options.trace('warn', 'appends.put-off', { id: delivery.message.properties.messageId, reason });
        await pause(RETRY_AFTER_ERROR_MS, this.ended.signal);
      }
    }
    return false;
  }

  /**
   * Appends or rejects the message, and replies. Returns true if the delivery may be settled, and false if it
   * must return to the queue.
   */
  private async finish(delivery: Delivery): Promise<boolean> {
    if (delivery.handle instanceof UnconvertibleDelivery) return this.reject(delivery, delivery.handle.problem);
    const parsed = readAppend(delivery.message, this.options);
    if ('problem' in parsed) return this.reject(delivery, parsed.problem);
    const request = authorize(parsed.request, delivery.message, this.options);
    if ('kind' in request) return this.reject(delivery, request);
    const outcome = await this.append(delivery, request);
    if (outcome === null) return false;
    const disposition = dispositionOf(outcome);
    // `later` means that this master cannot append the message, or cannot tell whether it did. The client
    // gets no reply yet. The intake ends, and the broker redelivers the message.
    if (disposition.is === 'later') return false;
    const isCommitted = committedAt(this.options.master);
    if (disposition.is === 'rejected') {
      const problem = problemOfOutcome(disposition.why, isCommitted);
      // With `quorumAppend`, the core reports an unmet condition only after a majority has confirmed this
      // master.
      return this.reject(delivery, problem, isUnmetCondition(disposition.why));
    }
    // The client is answered according to its own `w`. The delivery is settled only once the entry is
    // committed, because until then a later master may truncate the entry, and the queue must still have the
    // message.
    passTurn(delivery);
    await this.answer(delivery, await answerOf(outcome, this.options.master));
    if (!isCommitted(disposition.seq)) {
      const commit = { seq: disposition.seq, writeConcern: 'majority', timeoutMs: null } as const;
      const waited = await this.options.master.awaitConcern(commit, delivery.handle);
      if (waited?.outcome !== 'acknowledged') return false;
    }
    // In another epoch the seq may belong to another entry.
    return this.holds(delivery);
  }

  /**
   * Appends the request, or finds the entry of an earlier delivery. Returns null if the delivery must return
   * to the queue.
   *
   * Releases before 0.10.0 did not store the property `type`, so an entry from that time conflicts with its
   * own message. Told of a conflict, the client would append the message again under a new id. The entry is
   * therefore also compared without that type.
   */
  private async append(delivery: Delivery, request: AppendRequest): Promise<Outcome | null> {
    const outcome = await this.submit(delivery, request);
    const mayBeUntyped =
      outcome?.outcome === 'id-conflict' && request.type !== undefined && lacksTypeHeader(delivery.message);
    if (!mayBeUntyped) return outcome;
    const untyped = await this.submit(delivery, { ...request, type: undefined, expectedSeq: LOOKUP_ONLY });
    // The condition is checked only if the id is new, so a truncation has just removed the conflicting entry.
    if (untyped?.outcome === 'wrong-expected-seq') return null;
    return untyped?.outcome === 'id-conflict' ? outcome : untyped;
  }

  /**
   * Submits the append, and retries temporary refusals while the delivery has the turn. Returns null once the
   * delivery is no longer held.
   */
  private async submit(delivery: Delivery, request: AppendRequest): Promise<Outcome | null> {
    const { master } = this.options;
    const { writeConcern, timeoutMs, expectedSeq = null } = request;
    const loneSurrogates = loneSurrogatesIn([request]);
    const run = { at: 0, entries: [request], isBulk: false, writeConcern, timeoutMs, expectedSeq, loneSurrogates };
    for (let attempt = 1; this.holds(delivery); attempt += 1) {
      if (master.readiness().ready) {
        const outcome = await new Promise<Outcome>((resolve, failed) =>
          master.append([run], this.clientOf(delivery), {
            onOutcome: (_at, _count, result) => resolve(result),
            failed,
          }),
        );
        // `lost` means that corruption has destroyed data on which the append depends, so a retry cannot
        // help.
        const isTemporaryRefusal = outcome.outcome === 'refused' && outcome.problem !== 'lost';
        // The master passes the turn as soon as the entry has a position (`clientOf`). Later deliveries may
        // have been submitted since then, so a retry in place would append this one out of order.
        const hasTurn = delivery.passTurn !== null;
        if (!isTemporaryRefusal || !hasTurn) return outcome;
      }
      await pause(retryDelayMs(RETRY, attempt, Math.random()), this.ended.signal);
    }
    return null;
  }

  /**
   * Copies the message to the rejected queue, and replies with the problem. Returns true if the delivery may
   * be settled.
   *
   * An earlier delivery of the message may have been appended, for example when the size limit was higher or
   * the log had enough members for its `w`. In that case the reply says so, and the message is not copied.
   * @param isConfirmed true if the outcome has already waited for a majority to confirm this master
   */
  private async reject(delivery: Delivery, problem: Problem, isConfirmed = false): Promise<boolean> {
    const { master, quorumAppend } = this.options;
    // A sender that may not read the stream must not learn from the reply whether an entry exists there. A
    // redelivered message is looked up anyway, because it may have been appended under earlier grants.
    const isLookupForbidden = !mayLookUp(delivery.message, this.options);
    // An id conflict is itself the result of a lookup of this id.
    const skipsLookup = isLookupForbidden || problem.kind === PROBLEM_KINDS.idConflict;
    const earlier = skipsLookup ? null : await this.earlierDisposition(delivery);
    if (earlier?.is === 'later') return false;
    passTurn(delivery);
    if (quorumAppend && !isConfirmed && (await master.confirmRead()).outcome !== 'confirmed') return false;
    // These fields tell the client whether its entry is in the log. If the problem is `lost` data, the master
    // does not claim that the entry is absent.
    const notFound = problem.kind === PROBLEM_KINDS.lost ? {} : { stored: false };
    const lookedUp = earlier?.is === 'appended' ? { stored: true, seq: earlier.seq } : notFound;
    const storedFields = isLookupForbidden ? MAYBE_STORED_BEFORE : lookedUp;
    if (earlier?.is !== 'appended' && !(await this.copyToRejected(delivery, problem))) return false;
    await this.answer(delivery, problemAnswer({ ...problem, members: { ...problem.members, ...storedFields } }));
    return true;
  }

  /**
   * Finds out what became of an earlier delivery of the message. Returns null if the message has no valid
   * entry or its id is unknown. Otherwise the append is repeated, which compares the two entries and waits
   * for the commit.
   */
  private async earlierDisposition(delivery: Delivery): Promise<Disposition | null> {
    const entry = entryIn(delivery.message);
    if (typeof entry?.id !== 'string' || this.options.seqOfId(entry.id) === null) return null;
    const params = { writeConcern: 'majority', timeoutMs: null, expectedSeq: LOOKUP_ONLY } as const;
    const outcome = await this.append(delivery, { ...entry, ...params });
    return outcome === null ? { is: 'later' } : dispositionOf(outcome);
  }

  private copyToRejected(delivery: Delivery, problem: Problem): Promise<boolean> {
    const { publisher } = this.channel;
    return this.retryStep(delivery, async () => {
      await moveTo(this.options.topology.rejectedAppendsQueue, delivery.message, { problem, publisher });
      this.channel.onRejected(delivery.message, problem);
      return true;
    });
  }

  private answer({ message }: Delivery, answer: QueueAppendAnswer): Promise<void> {
    const { publisher, directReplies } = this.channel;
    // A bad direct reply-to address can make the broker close the connection. `guard` skips a reply that has
    // done so before, or each redelivery would close the connection again.
    return directReplies.guard(message, () => answerTo(message, answer, { publisher, logName: this.options.logName }));
  }

  /** Presents a delivery to the master as a client that waits for the outcome of its append. */
  private clientOf(delivery: Delivery): WaitingClient {
    const { handle, message } = delivery;
    return {
      get hasLeft() {
        return handle.hasLeft;
      },
      onLeave: (listener) => handle.onLeave(listener),
      spanAttributes: () => messagingAttributes('process'),
      traceHeaders: message.properties.headers,
      turn: { isLost: () => !this.holds(delivery), pass: () => passTurn(delivery) },
    };
  }
}

function passTurn(delivery: Delivery): void {
  delivery.passTurn?.();
  delivery.passTurn = null;
}
