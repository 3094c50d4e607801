/**
 * Takes appends from the queue `<log>.appends`: APPEND_QUEUE. Each delivery is an append like one
 * over HTTP, with the same ids, gates and limits; fate.ts says what becomes of it.
 *
 *     closed    no session, or HTTP would answer 503: there is no consumer, and the broker keeps
 *               what waits → open, within LOOK_MS of the master's readiness
 *     open      appends are taken, PREFETCH at a time → closed, when the master is not ready, or an
 *               append was refused after all
 *
 * To close is to end the consumer's channel. What was not settled goes back to the queue, in its
 * order, and comes again with its id: an append that had its entry waits for that entry. So a change
 * of master, a lost channel and the broker's `consumer_timeout` (30 minutes, for an append that
 * waits for an absent node) need no rule of their own.
 *
 * A message whose append fails, because a record cannot be read for example, is put off and holds up
 * no other.
 */
import { AmqpError } from '#amqp/error';
import type { Trace } from '#amqp/link';
import { type AmqpSession, pause } from '#amqp/session';
import type { Problem } from '#http/problem';
import type { WaitingClient } from '#http/wait-signal';
import { answerOf, committedAt, notStored, problemOfOutcome } from '#master/appends/answer';
import type { MasterPort } from '#master/ports';
import { type DeliveryHandle, QueueConsumer } from '#node/consumer/queue-consumer';
import { type RetryPolicy, retryDelayMs } from '#protocol/retry-policy';
import {
  appendsQueueArguments,
  type QueueType,
  rejectedAppendsQueueArguments,
  type Topology,
} from '#protocol/topology';
import { declareClientQueue } from '../client-queue';
import { QueuePublisher } from '../queue-publisher';
import type { SessionWork } from '../session-work';
import { answerTo, moveTo, problemAnswer } from './answers';
import { fateOf } from './fate';
import { type AppendMessage, readAppend } from './message';

/** How often it is looked whether the master takes appends. */
const LOOK_MS = 100;
/**
 * Appends that wait at once, of small ones: as many as a busy log has on the way, so that a group
 * for the disk never lacks them.
 */
const PREFETCH = 1_000;
/** After a message whose append failed. */
const PUT_OFF_MS = 1_000;
const RETRY: RetryPolicy = { delayMsMin: 100, delayMsMax: 5_000 };
/** After so long without trouble, what was in the way is over. */
const STABLE_AFTER_MS = 2_000;

/** The parts of a master that take appends. */
export type AppendTaker = Pick<MasterPort, 'append' | 'awaitConcern' | 'replication' | 'reader' | 'readiness'>;

interface AppendQueueOptions {
  readonly master: AppendTaker;
  readonly topology: Topology;
  readonly logName: string;
  readonly queueType: QueueType;
  readonly messageBytesMax: number;
  readonly trace: Trace;
  /** A broken invariant. */
  readonly fail: (error: unknown) => void;
}

/** The queue of appends of one master. */
export class AppendQueue implements SessionWork {
  private readonly consumer: QueueConsumer;
  private session: AmqpSession | null = null;
  /** For the answers; null: the queue is closed. */
  private publisher: QueuePublisher | null = null;
  /** Closed until then, in milliseconds of the monotonic clock. */
  private restsUntilMs = 0;
  private trouble: string | null = null;

  constructor(private readonly options: AppendQueueOptions) {
    const { topology, trace, fail } = options;
    this.consumer = new QueueConsumer(
      { queue: topology.appendsQueue, prefetch: PREFETCH, restarted: 'appends.consumer-restarted' },
      {
        delivery: (message, handle) => void this.take(message, handle),
        missing: () => void this.publisher?.endWithout(topology.appendsQueue),
        callbackThrew: fail,
        trace,
      },
    );
  }

  get warnings(): readonly string[] {
    return this.trouble === null ? [] : [`appends from the queue: ${this.trouble}`];
  }

  attach(session: AmqpSession): void {
    this.session = session;
    this.consumer.attach(session);
    this.serve(session).catch(this.options.fail);
  }

  async detach(): Promise<void> {
    this.session = null;
    const stopped = this.consumer.stop();
    this.consumer.detach();
    await stopped;
  }

  /** Resolves when the session has ended or was detached. */
  private async serve(session: AmqpSession): Promise<void> {
    for (let attempt = 1; this.isCurrent(session); attempt += 1) {
      try {
        await this.watch(session, await this.open(session));
      } catch (error) {
        if (!(error instanceof AmqpError)) throw error;
        if (this.trouble === null) attempt = 1;
        if (this.isCurrent(session)) this.noteTrouble(error);
      }
      await pause(retryDelayMs(RETRY, attempt, Math.random()), session.signal);
    }
  }

  private isCurrent(session: AmqpSession): boolean {
    return this.session === session && session.isOpen;
  }

  private async open(session: AmqpSession): Promise<QueuePublisher> {
    const { topology, queueType, trace } = this.options;
    const { appendsQueue, rejectedAppendsQueue } = topology;
    await declareClientQueue(session, { queue: appendsQueue, settings: appendsQueueArguments(queueType) }, trace);
    const rejected = { queue: rejectedAppendsQueue, settings: rejectedAppendsQueueArguments(queueType) };
    await declareClientQueue(session, rejected, trace);
    return QueuePublisher.open(session, 'answers');
  }

  /**
   * Opens and closes the queue as the master takes appends. Rejects when the publisher has ended;
   * resolves when the session has.
   */
  private async watch(session: AmqpSession, publisher: QueuePublisher): Promise<void> {
    const since = performance.now();
    this.publisher = publisher;
    while (publisher.isOpen && this.isCurrent(session)) {
      const now = performance.now();
      if (now - since >= STABLE_AFTER_MS) this.trouble = null;
      if (now >= this.restsUntilMs && this.options.master.readiness().ready) this.consumer.start();
      else await this.consumer.stop();
      await pause(LOOK_MS, session.signal);
    }
    if (!this.isCurrent(session)) return;
    await this.consumer.stop();
    if (publisher.reason !== null) throw publisher.reason;
  }

  private async take(message: AppendMessage, handle: DeliveryHandle): Promise<void> {
    const { publisher, session } = this;
    // The consumer is about to end.
    if (publisher === null || session === null) return;
    try {
      await this.finish(message, handle, publisher);
    } catch (error) {
      // What was delivered on a channel that has ended comes again.
      if (handle.hasLeft || !publisher.isOpen) return;
      this.options.trace('warn', 'appends.put-off', { id: message.properties.messageId, reason: reasonOf(error) });
      await pause(PUT_OFF_MS, session.signal);
      handle.requeue();
    }
  }

  private async finish(message: AppendMessage, handle: DeliveryHandle, publisher: QueuePublisher): Promise<void> {
    const { master, logName } = this.options;
    const read = readAppend(message, this.options);
    if ('problem' in read) return this.reject(message, handle, { publisher, problem: notStored(read.problem) });
    const { epoch } = master.reader.position();
    const outcome = await master.append(read.request, clientOf(message, handle));
    if (handle.hasLeft) return;
    const fate = fateOf(outcome);
    if (fate.is === 'later') return this.rest(fate.afterMs);
    const isCommitted = (seq: number) => this.isCommitted(seq);
    if (fate.is === 'rejected')
      return this.reject(message, handle, { publisher, problem: problemOfOutcome(fate.why, isCommitted) });
    await answerTo(message, answerOf(outcome, isCommitted), { publisher, logName });
    await this.settleOnceCommitted({ seq: fate.seq, epoch }, handle);
  }

  /** Nothing was appended, and never will be. */
  private async reject(
    message: AppendMessage,
    handle: DeliveryHandle,
    { publisher, problem }: { readonly publisher: QueuePublisher; readonly problem: Problem },
  ): Promise<void> {
    const { logName, topology } = this.options;
    await Promise.all([
      moveTo(topology.rejectedAppendsQueue, message, { problem, publisher }),
      answerTo(message, problemAnswer(problem), { publisher, logName }),
    ]);
    handle.settle();
  }

  /** @param appended the seq that the append got, and the epoch in which it did */
  private async settleOnceCommitted(
    { seq, epoch }: { readonly seq: number; readonly epoch: number },
    handle: DeliveryHandle,
  ): Promise<void> {
    if (!this.isCommitted(seq)) {
      const request = { seq, writeConcern: 'majority', timeoutMs: null } as const;
      const outcome = await this.options.master.awaitConcern(request, handle);
      if (outcome?.outcome !== 'acknowledged') return this.rest(PUT_OFF_MS);
    }
    // Another reign may have removed the entry, and given its seq to another: the next delivery finds out.
    if (this.options.master.reader.position().epoch !== epoch) return this.rest(PUT_OFF_MS);
    handle.settle();
  }

  private isCommitted(seq: number): boolean {
    return committedAt(this.options.master)(seq);
  }

  /** Gives back what was not settled, and takes nothing for a while. */
  private rest(forMs: number): void {
    this.restsUntilMs = Math.max(this.restsUntilMs, performance.now() + forMs);
    void this.consumer.stop();
  }

  private noteTrouble({ message: reason }: AmqpError): void {
    this.options.trace(reason === this.trouble ? 'debug' : 'warn', 'appends.queue-failed', { reason });
    this.trouble = reason;
  }
}

/** A publisher waits as a client of HTTP does, and may have a trace. */
function clientOf({ properties }: AppendMessage, handle: DeliveryHandle): WaitingClient {
  return {
    get hasLeft() {
      return handle.hasLeft;
    },
    onLeave: (listener) => handle.onLeave(listener),
    traceHeaders: properties.headers,
  };
}

function reasonOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
