/**
 * Keeps a master's exchanges and its members' queues declared: at the start of a session, after a batch that
 * no queue took, and after a queue was recreated. topology.ts knows the objects themselves.
 */
import type { AmqpError } from '#amqp/error';
import type { AmqpSession } from '#amqp/session';
import type { AdapterEvents, AdapterOptions } from '#node/broker-adapter';
import type { RetryPolicy } from '#protocol/retry-policy';
import { EntriesPublisher } from './publisher';
import { QueueRenewal } from './renewal';
import type { MasterTopology } from './topology';

const DECLARE_RETRY: RetryPolicy = { delayMsMin: 200, delayMsMax: 5000 };

export interface DeclarationOptions extends Pick<AdapterOptions, 'topology'> {
  /** Returns the current members. It is called whenever their queues are declared, and for each batch. */
  readonly members: () => readonly string[];
  /**
   * Returns true if this master holds a log durably. Until then, it must not declare the entries exchange.
   * That exchange tells later masters that a log exists, so after a crash the broker could remember a log
   * that no node has.
   */
  readonly holdsLog: () => boolean;
}

interface DeclarationEvents extends Pick<AdapterEvents, 'trace'> {
  /** Reports why nothing can be declared, or null once that has ended. */
  tellTrouble(reason: string | null): void;
}

export class Declarations {
  /** The repeated declaration that is under way, or null if there is none. Batches wait for it. */
  redeclaring: Promise<void> | null = null;
  private lastMismatch: string | null = null;

  constructor(
    private readonly topology: MasterTopology,
    private readonly options: DeclarationOptions,
    private readonly events: DeclarationEvents,
  ) {}

  /** Declares everything. If an exchange exists with other settings, this reports that and retries. */
  async declareAll(session: AmqpSession): Promise<void> {
    const retriable = (error: AmqpError) => error.code === 'mismatch';
    const options = { policy: DECLARE_RETRY, retriable, onFailure: (error: AmqpError) => this.reportMismatch(error) };
    await session.retry('declare', options, (channel) =>
      this.options.holdsLog()
        ? this.topology.declareAll(session, channel, this.options.members())
        : this.topology.declareControl(channel),
    );
    this.lastMismatch = null;
    this.events.tellTrouble(null);
  }

  /** Declares everything again. Concurrent calls, as for several returned batches, share one attempt. */
  redeclare(session: AmqpSession): Promise<void> {
    this.redeclaring ??= this.declareAll(session).finally(() => {
      this.redeclaring = null;
    });
    return this.redeclaring;
  }

  /**
   * Opens the publisher of batches, which binds the queues again or recreates one if batches do not arrive.
   */
  async openPublisher(session: AmqpSession): Promise<EntriesPublisher> {
    const entries = await session.openEssential('publish', 'entries', { confirm: true });
    const renewal = new QueueRenewal(
      session,
      () => this.memberQueues(),
      (queue) => this.renewQueue(session, queue),
    );
    return new EntriesPublisher(entries, this.options.topology.entriesExchange, {
      bindAgain: () => this.redeclare(session),
      noteConfirmed: () => renewal.noteConfirmed(),
      noteWaiting: (oldest, how) => renewal.noteWaiting(oldest, how),
      noteRefused: (batch) => renewal.noteRefused(batch),
    });
  }

  private memberQueues(): readonly string[] {
    return this.options.members().map((node) => this.options.topology.entriesQueue(node));
  }

  private async renewQueue(session: AmqpSession, queue: string): Promise<void> {
    await this.topology.discard(session, queue);
    await this.declareAll(session);
  }

  private reportMismatch(error: AmqpError): void {
    const level = error.message === this.lastMismatch ? 'debug' : 'error';
    this.lastMismatch = error.message;
    this.events.trace(level, 'exchange.mismatch', { reason: error.message });
    this.events.tellTrouble(error.message);
  }
}
