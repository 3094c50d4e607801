/**
 * Publishes the committed entries to the stream `<log>.committed`: COMMITTED_STREAM. It is a reader
 * of the log like any other. No append waits for it, and while clients append, it catches up as
 * slowly as a member does (catch-up-pace.ts).
 *
 *     waiting      no session, or this master does not lead → finding
 *     finding      reads the end of the stream, and decides where to go on (resume.ts) → publishing
 *     publishing   one chunk at a time: read, published, confirmed; then the next
 *     any          the session or the leadership ends → waiting; a channel ends → finding, after a delay
 *
 * Each entry is in the stream at least once, and the stream has no hole: a channel delivers in
 * order, what it lost is a tail, and the next run finds the end again. Entries come twice where a
 * run began, and where the broker refused a part of a chunk, which is published again as a whole.
 * RabbitMQ drops repeated publishes by their id only for clients of its stream protocol. Readers
 * drop the repeats (docs/amqp.md).
 */
import { AmqpError } from '#amqp/error';
import { type AmqpSession, pause } from '#amqp/session';
import type { Trace } from '#amqp/trace';
import type { LogReader } from '#http/reading/log-reader';
import { CatchUpPace } from '#master/replication/catch-up-pace';
import { type RetryPolicy, retryDelayMs } from '#protocol/retry-policy';
import { type StreamBounds, streamArguments, type Topology } from '#protocol/topology';
import { StorageError } from '#storage/log-store';
import { declareClientQueue } from '../client-queue';
import { QueuePublisher } from '../queue-publisher';
import type { SessionWork } from '../session-work';
import { type StreamMessage, streamMessages } from './messages';
import { nextSeq } from './resume';
import { StreamEnd } from './stream-end';

/**
 * A chunk. From 256 unconfirmed messages on RabbitMQ stops reading from the whole connection
 * (`stream_messages_soft_limit`).
 */
const CHUNK_ENTRIES = 200;
const CHUNK_BYTES = 256 * 1024;
/** The interval at which the stream checks whether this master leads. */
const LOOK_MS = 200;
/** A stream that shows nothing for so long is taken for an empty one, which costs a repeat at most. */
const EMPTY_AFTER_MS = 500;
/** What the broker has confirmed comes to a consumer within milliseconds. */
const SHOWN_WITHIN_MS = 30_000;
const RETRY: RetryPolicy = { delayMsMin: 100, delayMsMax: 5_000 };

interface CommittedStreamOptions {
  readonly reader: Pick<LogReader, 'position' | 'outline' | 'foreign' | 'read' | 'whenVisible'>;
  /**
   * Whether the master takes trims. They wait for the stream, even if full disks keep the leadership from
   * opening.
   */
  readonly canTrim?: () => boolean;
  readonly topology: Pick<Topology, 'committedStream'>;
  readonly bounds: StreamBounds;
  readonly trace: Trace;
  /** A broken invariant. */
  readonly fail: (error: unknown) => void;
}

/** One run belongs to one session and to one epoch in which this master leads. */
interface PublishRun {
  readonly session: AmqpSession;
  readonly publisher: QueuePublisher;
  readonly epoch: number;
}

/** The stream of one master. */
export class CommittedStream implements SessionWork {
  /** Seq up to which the stream has the log; 0 while that is not known. */
  published = 0;
  private session: AmqpSession | null = null;
  private trouble: string | null = null;

  constructor(private readonly options: CommittedStreamOptions) {}

  get queue(): string {
    return this.options.topology.committedStream;
  }

  get warnings(): readonly string[] {
    return this.trouble === null ? [] : [`the stream ${this.queue} is stalled: ${this.trouble}`];
  }

  attach(session: AmqpSession): void {
    this.session = session;
    this.serve(session).catch(this.options.fail);
  }

  async detach(): Promise<void> {
    this.session = null;
  }

  private async serve(session: AmqpSession): Promise<void> {
    for (let attempt = 1; this.isUp(session); attempt += 1) {
      try {
        if (this.mayPublish) await this.publishWhileAllowed(session);
        attempt = 1;
      } catch (error) {
        if (!(error instanceof AmqpError || error instanceof StorageError)) throw error;
        if (this.trouble === null) attempt = 1;
        if (this.isUp(session)) this.noteTrouble(error.message);
      }
      await pause(retryDelayMs(RETRY, attempt, Math.random()), session.signal);
    }
  }

  private isUp(session: AmqpSession): boolean {
    return this.session === session && session.isOpen;
  }

  /** The entries that are committed at this node are those of the log only while this node leads. */
  private get mayPublish(): boolean {
    const { reader, canTrim } = this.options;
    return (reader.position().logHead !== null || canTrim?.() === true) && reader.foreign() === null;
  }

  /** Resolves when the leadership is over. */
  private async publishWhileAllowed(session: AmqpSession): Promise<void> {
    const { queue: stream } = this;
    const { bounds, trace, reader } = this.options;
    const { epoch } = reader.position();
    await declareClientQueue(session, { queue: stream, settings: streamArguments(bounds) }, trace);
    const publisher = await QueuePublisher.open(session, 'stream');
    try {
      const run = { session, publisher, epoch };
      const next = await this.findNext(run);
      trace('info', 'stream.resumed', { stream, seq: next });
      await this.publishOn(next, run);
    } finally {
      this.published = 0;
      await publisher.close();
    }
  }

  /** Publishes from this seq on, and pauses so that appends can run beside it. */
  private async publishOn(first: number, run: PublishRun): Promise<void> {
    const { reader } = this.options;
    const pace = new CatchUpPace();
    for (let next = first; this.isCurrent(run); ) {
      const at = performance.now();
      const { head: lastIndex, first } = reader.position();
      // What a master without the stream has trimmed is gone.
      next = Math.max(next, first);
      next += await this.publishFrom(next, run);
      this.published = next - 1;
      const { head, commit } = reader.position();
      pace.recordAnswered(this.queue, { at, lastIndex, isBehind: commit - next >= CHUNK_ENTRIES });
      const pauseMs = pace.pauseMs(this.queue, performance.now(), head);
      if (pauseMs > 0) await pause(pauseMs, run.session.signal);
    }
  }

  private isCurrent({ session, publisher, epoch }: PublishRun): boolean {
    const isSameLeadership = this.mayPublish && this.options.reader.position().epoch === epoch;
    return isSameLeadership && publisher.isOpen && this.isUp(session);
  }

  /** Resolves with the next seq to publish, once the stream's end is known. */
  private async findNext(run: PublishRun): Promise<number> {
    const { reader, fail } = this.options;
    const { signal } = run.session;
    const end = await StreamEnd.open(run.session, this.queue, fail);
    try {
      const isShown = await end.hasShown(EMPTY_AFTER_MS, signal);
      if (!isShown && (await this.publishFirst(run)) && !(await end.hasShown(SHOWN_WITHIN_MS, signal)))
        throw new AmqpError('the end of the stream cannot be read', { code: 'timeout', blastRadius: 'channel' });
      await end.readAll();
      for (;;) {
        const next = nextSeq(end.tokens, reader.position(), reader.outline);
        if (next !== null || !this.isCurrent(run)) return next ?? reader.position().first;
        this.noteTrouble('it ends with entries that are unknown to this node');
        await pause(LOOK_MS, signal);
      }
    } finally {
      await end.close();
    }
  }

  /** Publishes the first entry as soon as it is committed. @returns false when the run is over */
  private async publishFirst(run: PublishRun): Promise<boolean> {
    const { reader } = this.options;
    while (this.isCurrent(run)) if ((await this.publishFrom(reader.position().first, run, 1)) > 0) return true;
    return false;
  }

  /**
   * Publishes the committed entries from this seq on, a chunk at most.
   * @returns their number; 0 when there is none within `LOOK_MS`
   */
  private async publishFrom(from: number, run: PublishRun, countMax = CHUNK_ENTRIES): Promise<number> {
    const { reader } = this.options;
    const { signal } = run.session;
    if (!(await reader.whenVisible(from, { committed: true, timeoutMs: LOOK_MS, signal }))) return 0;
    const to = Math.min(reader.position().commit, from + countMax - 1);
    const entries = await reader.read({ from, to, maxBytes: CHUNK_BYTES });
    const messages = streamMessages(entries, from, reader);
    if (messages.length === 0) await pause(LOOK_MS, signal);
    await this.publishAll(messages, run);
    return messages.length;
  }

  /** Resolves when all of them are in the stream, in order. */
  private async publishAll(messages: readonly StreamMessage[], { publisher, session }: PublishRun): Promise<void> {
    for (let attempt = 1; ; attempt += 1) {
      const all = await Promise.allSettled(
        messages.map(({ body, options }) => publisher.publish(this.queue, body, options)),
      );
      const refusals = all.flatMap((one) => (one.status === 'rejected' ? [one.reason as AmqpError] : []));
      const [refusal] = refusals;
      if (refusal === undefined) {
        this.trouble = null;
        return;
      }
      const fatal = refusals.find(({ code }) => code !== 'nacked');
      if (fatal !== undefined) throw fatal;
      this.noteTrouble(refusal.message);
      await pause(retryDelayMs(RETRY, attempt, Math.random()), session.signal);
    }
  }

  private noteTrouble(reason: string): void {
    this.options.trace(reason === this.trouble ? 'debug' : 'warn', 'stream.failed', { reason });
    this.trouble = reason;
  }
}
