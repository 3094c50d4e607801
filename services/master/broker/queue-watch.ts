/**
 * Polls RabbitMQ's management API for the state of the log's queues, if MANAGEMENT_URL is set. It learns the
 * depth of each member's queue, whether that queue has overflowed, and which policies limit the queues. The
 * results serve only for monitoring; replication does not depend on them.
 *
 * A *round* asks for all queues. Between rounds, the watch asks only for the queues of members that may have
 * a backlog. It thus sees a filling queue soon, while an idle cluster makes few requests. A queue's state
 * becomes unknown if the API reports no depth, or has not answered for `STALE_MS`.
 */

import type { Logger } from 'pino';
import { logEvent } from '#process/logger';
import type { Topology } from '#protocol/topology';
import { PolicyWatch, type QueueAnswer, type QueuePurpose, queueSchema } from './policy-watch';

/** The state of a member's queue. */
interface QueueState {
  /** The number of batches that are ready or unacknowledged. */
  readonly messages: number;
  /** The total size of these batches. */
  readonly bytes: number;
  /** The queue has been at its size limit since it was last empty. The member fetches any dropped batches. */
  readonly overflowed: boolean;
}

interface QueueWatchOptions {
  /** The URL of the management API. If it names no user, the credentials of `amqpUrl` apply. */
  readonly managementUrl: string;
  readonly amqpUrl: string;
  readonly queueOf: (node: string) => string;
  /** Returns the log's control queues, which are checked only for their policies. */
  readonly otherQueues: () => readonly string[];
  /** The append queue and the rejected queue, or null if APPEND_QUEUE is off. */
  readonly appendQueues: Pick<Topology, 'appendsQueue' | 'rejectedAppendsQueue'> | null;
  readonly queueBytesMax: number;
  readonly members: () => readonly string[];
  /** Returns true if the member has not acknowledged the whole log. */
  readonly isBehind: (node: string) => boolean;
  readonly logger: Logger;
  /** Returns the time of a monotonic clock, in milliseconds. */
  readonly now: () => number;
}

/**
 * Together with the broker's statistics interval (rabbitmq/rabbitmq.conf), this interval lets a backlog reach
 * the console within 3 s.
 */
const POLL_MS = 500;
const ROUND_MS = 5_000;
/** The delay of the first round. By then, a new master has usually declared its queues. */
const FIRST_ROUND_MS = 2_000;
const ANSWER_MS_MAX = 2_000;
const STALE_MS = 15_000;
const NOT_FOUND = '404 Not Found';
/** In these states a queue reports no depth, and the API shows zeros or old numbers. */
const SILENT_STATES: readonly unknown[] = ['down', 'crashed', 'stopped', 'minority'];

interface Seen extends QueueState {
  readonly at: number;
}

export class QueueWatch {
  private readonly seen = new Map<string, Seen>();
  private readonly policies: PolicyWatch;
  /** The reason why the last round failed, or null if it succeeded. */
  private failure: string | null = 'not asked yet';
  private timer: NodeJS.Timeout | null = null;
  private nextRoundAt: number | null = null;
  private isReachable: boolean | null = null;

  constructor(private readonly options: QueueWatchOptions) {
    this.policies = new PolicyWatch(options.logger);
  }

  /** A warning for each queue that has a harmful limit. */
  get warnings(): readonly string[] {
    return this.policies.warnings;
  }

  /** The reason why the policies are unknown, or null if they are known. */
  get unknown(): string | null {
    return this.failure;
  }

  start(): void {
    this.timer = setTimeout(() => {
      void this.poll().finally(() => {
        if (this.timer !== null) this.start();
      });
    }, POLL_MS);
  }

  stop(): void {
    if (this.timer !== null) clearTimeout(this.timer);
    this.timer = null;
  }

  /** Returns the last known state of a member's queue, or null if it is unknown or stale. */
  of(node: string): QueueState | null {
    const seen = this.seen.get(node);
    if (seen === undefined || this.options.now() - seen.at > STALE_MS) return null;
    const { messages, bytes, overflowed } = seen;
    return { messages, bytes, overflowed };
  }

  /**
   * Asks for all queues if a round is due, and otherwise for those that may have a backlog. Never rejects.
   */
  async poll(): Promise<void> {
    const now = this.options.now();
    // The first poll runs `POLL_MS` after `start`, and the first round is due `FIRST_ROUND_MS` after `start`.
    this.nextRoundAt ??= now - POLL_MS + FIRST_ROUND_MS;
    if (now >= this.nextRoundAt) {
      this.nextRoundAt = now + ROUND_MS;
      return this.askAll();
    }
    // The next round finds out whether the API is back.
    if (this.isReachable === false) return;
    const { members, isBehind, queueOf } = this.options;
    const backlogs = members().filter((node) => isBehind(node) || this.of(node)?.messages !== 0);
    await Promise.all(
      backlogs.map((node) => this.ask(queueOf(node), 'member', (answer) => this.recordDepth(node, answer))),
    );
  }

  /** Runs a round, which asks for all of the log's queues. Never rejects. */
  async askAll(): Promise<void> {
    const members = this.options.members();
    for (const node of [...this.seen.keys()]) if (!members.includes(node)) this.seen.delete(node);
    const { queueOf, otherQueues, appendQueues } = this.options;
    const others = new Map<string, QueuePurpose>(otherQueues().map((queue) => [queue, 'control']));
    if (appendQueues !== null)
      others.set(appendQueues.appendsQueue, 'appends').set(appendQueues.rejectedAppendsQueue, 'rejected');
    this.policies.keep(new Set([...members.map(queueOf), ...others.keys()]));
    const reasons = await Promise.all([
      ...members.map((node) => this.ask(queueOf(node), 'member', (answer) => this.recordDepth(node, answer))),
      ...[...others].map(([queue, purpose]) => this.ask(queue, purpose, null)),
    ]);
    // `ask` returns null for each queue that it has found. A missing queue is no failure, because a new
    // master may not have declared it yet. If all are missing, the URL or the vhost is wrong.
    const isAnyFound = reasons.includes(null);
    const failures = reasons.filter((reason) => reason !== null && reason !== NOT_FOUND);
    const failure = failures[0] ?? (isAnyFound || members.length === 0 ? null : NOT_FOUND);
    this.failure = failure;
    // Only a change of reachability is logged.
    if (members.length === 0 || this.isReachable === (failure === null)) return;
    this.isReachable = failure === null;
    if (failure === null) logEvent(this.options.logger, 'info', 'management.up');
    else logEvent(this.options.logger, 'warn', 'management.down', { reason: failure });
  }

  /** Asks the API for one queue. Returns null on success, and otherwise the reason for the failure. */
  private async ask(
    queue: string,
    purpose: QueuePurpose,
    onAnswer: ((answer: QueueAnswer) => void) | null,
  ): Promise<string | null> {
    const { url, authorization } = this.requestFor(queue);
    try {
      const response = await fetch(url, { headers: { authorization }, signal: AbortSignal.timeout(ANSWER_MS_MAX) });
      const isMissing = response.status === 404;
      if (!response.ok && !isMissing) return `${response.status} ${response.statusText}`;
      const answer = isMissing ? null : queueSchema.parse(await response.json());
      this.policies.look(queue, purpose, answer);
      onAnswer?.(answer ?? {});
      return isMissing ? NOT_FOUND : null;
    } catch (error) {
      return error instanceof Error ? error.message : String(error);
    }
  }

  private recordDepth(node: string, answer: QueueAnswer): void {
    const { state, messages, message_bytes: bytes } = answer;
    if (messages === undefined || bytes === undefined || SILENT_STATES.includes(state)) {
      this.seen.delete(node);
      return;
    }
    // The API does not show drops. A queue counts as full if two more batches of average size would fill it.
    const isFull = messages > 0 && bytes + (2 * bytes) / messages >= this.options.queueBytesMax;
    const before = this.seen.get(node);
    const overflowed = messages > 0 && (isFull || (before?.overflowed ?? false));
    if (overflowed && before?.overflowed !== true) {
      logEvent(this.options.logger, 'warn', 'queue.overflowed', { peer: node, messages, bytes });
    }
    this.seen.set(node, { messages, bytes, overflowed, at: this.options.now() });
  }

  private requestFor(queue: string): { readonly url: URL; readonly authorization: string } {
    const { managementUrl, amqpUrl } = this.options;
    const amqp = new URL(amqpUrl);
    const vhost = decodeURIComponent(amqp.pathname.slice(1)) || '/';
    const base = new URL(managementUrl);
    const { username, password } = base.username === '' ? amqp : base;
    const credentials = `${decodeURIComponent(username || 'guest')}:${decodeURIComponent(password || 'guest')}`;
    const path = `/api/queues/${encodeURIComponent(vhost)}/${encodeURIComponent(queue)}`;
    const url = new URL(base.pathname.replace(/\/$/, '') + path, base.origin);
    return { url, authorization: `Basic ${Buffer.from(credentials).toString('base64')}` };
  }
}
