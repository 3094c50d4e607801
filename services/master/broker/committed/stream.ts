/**
 * Publishes the committed entries to the RabbitMQ stream `<log>.committed` (COMMITTED_STREAM). The publisher
 * is an ordinary reader of the log, so no append waits for it. If the publisher is behind while clients
 * append, it is throttled like a member that catches up (catch-up-pace.ts).
 *
 * A *run* begins when this master leads and has a session. The run reads the end of the stream to find the
 * next seq (resume.ts). It then publishes one chunk of entries at a time, and waits for the chunk's confirms.
 * If a channel fails, a new run begins after a backoff.
 *
 * A channel delivers in order, so a failed channel loses only a tail, which the next run publishes again. If
 * the broker nacks part of a chunk, the whole chunk is published again. Both cases can produce duplicates,
 * because RabbitMQ deduplicates only for clients of its stream protocol.
 *
 * The stream can also have gaps. If the session or channel ends between a nack and its retry, the next run
 * continues after the highest seq and skips the nacked entries. Entries that were trimmed before they were
 * published are missing too. Readers drop the duplicates, and read the gaps over HTTP (docs/amqp.md).
 *
 * A restarted broker in a cluster refuses readers with 406 until its replica of the stream runs. A reader
 * must then retry, or use another broker.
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
 * The most entries in a chunk. At 256 unconfirmed messages, RabbitMQ stops reading from the whole connection
 * (`stream_messages_soft_limit`).
 */
const CHUNK_ENTRIES = 200;
const CHUNK_BYTES = 256 * 1024;
/** The interval at which a run that waits for entries checks whether this master still leads. */
const POLL_MS = 200;
/**
 * A stream that delivers nothing for this long is assumed to be empty. A wrong guess costs only a duplicate.
 */
const EMPTY_AFTER_MS = 500;
/**
 * The timeout for a confirmed message to reach `StreamEnd`, the AMQP consumer that reads the end of the
 * stream. That normally takes milliseconds.
 */
const SHOWN_WITHIN_MS = 30_000;
const RETRY: RetryPolicy = { delayMsMin: 100, delayMsMax: 5_000 };

interface CommittedStreamOptions {
  readonly reader: Pick<LogReader, 'position' | 'outline' | 'foreign' | 'read' | 'whenVisible'>;
  /**
   * Returns true if the master accepts trims. If full disks keep a new leader from committing its first
   * record, that leader still accepts trims. A trim waits until its entries are in the stream, so the
   * publisher must run in that state too.
   */
  readonly canTrim?: () => boolean;
  readonly topology: Pick<Topology, 'committedStream'>;
  readonly bounds: StreamBounds;
  readonly trace: Trace;
  /** Called with an unexpected error, which means that an invariant is broken. */
  readonly fail: (error: unknown) => void;
}

/** One run belongs to one session and to one epoch in which this master leads. */
interface PublishRun {
  readonly session: AmqpSession;
  readonly publisher: QueuePublisher;
  readonly epoch: number;
}

export class CommittedStream implements SessionWork {
  /** The last seq that has been published, or 0 while that is unknown. A trim may not go beyond it. */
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
        // `trouble` is null if publishing has worked since the last failure, so the backoff starts over.
        if (this.trouble === null) attempt = 1;
        if (this.isUp(session)) this.noteTrouble(error.message);
      }
      await pause(retryDelayMs(RETRY, attempt, Math.random()), session.signal);
    }
  }

  private isUp(session: AmqpSession): boolean {
    return this.session === session && session.isOpen;
  }

  /**
   * Whether this node leads. Only then are its committed entries sure to be those of the log. A master
   * reports a `logHead` only while it leads.
   */
  private get mayPublish(): boolean {
    const { reader, canTrim } = this.options;
    return (reader.position().logHead !== null || canTrim?.() === true) && reader.foreign() === null;
  }

  /** Performs one run. Resolves when the leadership, the session or the publisher's channel has ended. */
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
      await this.publishUntilOver(next, run);
    } finally {
      this.published = 0;
      await publisher.close();
    }
  }

  /**
   * Publishes from this seq until the run is over. While it catches up, it pauses to leave capacity for
   * appends.
   */
  private async publishUntilOver(from: number, run: PublishRun): Promise<void> {
    const { reader } = this.options;
    const pace = new CatchUpPace();
    for (let next = from; this.isCurrent(run);) {
      const at = performance.now();
      // The pace compares `lastIndex` with the later head to see whether clients append, so a seq serves as
      // well as an index.
      const { head: lastIndex, first } = reader.position();
      // A master without COMMITTED_STREAM may have trimmed entries that were never published.
      next = Math.max(next, first);
      next += await this.publishChunk(next, run);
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
      const seemsEmpty = !(await end.waitForFirstMessage(EMPTY_AFTER_MS, signal));
      // The stream may only be slow, so an entry is published as a test. After that the stream cannot be
      // empty, and `end` must receive something.
      const hasPublished = seemsEmpty && (await this.publishFirst(run));
      if (hasPublished && !(await end.waitForFirstMessage(SHOWN_WITHIN_MS, signal)))
        throw new AmqpError('the end of the stream cannot be read', { code: 'timeout', blastRadius: 'channel' });
      await end.readAll();
      for (;;) {
        // `end.tokens` are the resume tokens of the stream's last messages. `next` is null while this node
        // cannot yet compare them with its log, for example because they name a branch that it does not know.
        const next = nextSeq(end.tokens, reader.position(), reader.outline);
        if (next !== null || !this.isCurrent(run)) return next ?? reader.position().first;
        this.noteTrouble('it ends with entries that are unknown to this node');
        await pause(POLL_MS, signal);
      }
    } finally {
      await end.close();
    }
  }

  /**
   * Publishes the first retained entry as soon as it is committed. Returns false if the run ends before that.
   */
  private async publishFirst(run: PublishRun): Promise<boolean> {
    const { reader } = this.options;
    while (this.isCurrent(run)) if ((await this.publishChunk(reader.position().first, run, 1)) > 0) return true;
    return false;
  }

  /**
   * Publishes at most one chunk of committed entries, starting at `from`. Returns their number, which is 0 if
   * none becomes available within `POLL_MS`.
   */
  private async publishChunk(from: number, run: PublishRun, countMax = CHUNK_ENTRIES): Promise<number> {
    const { reader } = this.options;
    const { signal } = run.session;
    if (!(await reader.whenVisible(from, { committed: true, timeoutMs: POLL_MS, signal }))) return 0;
    const to = Math.min(reader.position().commit, from + countMax - 1);
    const entries = await reader.read({ from, to, maxBytes: CHUNK_BYTES });
    const messages = streamMessages(entries, from, reader);
    // There are no messages if the log was truncated during the read. The caller tries again after the pause.
    if (messages.length === 0) await pause(POLL_MS, signal);
    await this.publishAll(messages, run);
    return messages.length;
  }

  /**
   * Publishes the messages, and repeats all of them after a nack. Resolves when one attempt is fully
   * confirmed.
   */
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
