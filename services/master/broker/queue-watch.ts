/**
 * Reads the state of the members' queues from RabbitMQ's management API, if MANAGEMENT_URL names
 * one: their depth, whether their bound drops the oldest messages, and whether a policy limits
 * them. The state is only for `/health` and the logs.
 *
 *     unknown ──answered──▶ known ──no depth, or no answer for STALE_MS──▶ unknown (left out)
 *
 * Each change is logged once. Between two rounds over all queues, only those that are not known to be empty
 * are asked for, so that a filling queue is seen soon and an idle cluster makes few requests.
 */

import type { Logger } from 'pino';
import { logEvent } from '#process/logger';
import type { Topology } from '#protocol/topology';
import { PolicyWatch, type QueueAnswer, type QueuePurpose, queueSchema } from './policy-watch';

/** The state of a member's queue. */
interface QueueState {
  /** Batches that are ready or unacknowledged. */
  readonly messages: number;
  /** Bytes of these batches. */
  readonly bytes: number;
  /** The bound has dropped batches since the queue was last empty. The member fetches them. */
  readonly overflowed: boolean;
}

/** The settings of a queue watch. */
interface QueueWatchOptions {
  /** URL of the management API. Without user and password, those of `amqpUrl` apply. */
  readonly managementUrl: string;
  readonly amqpUrl: string;
  readonly queueOf: (node: string) => string;
  /** Queues of the log that are no member's, asked for their policies. */
  readonly otherQueues: () => readonly string[];
  /** Null: APPEND_QUEUE is off. */
  readonly appendQueues: Pick<Topology, 'appendsQueue' | 'rejectedAppendsQueue'> | null;
  readonly queueBytesMax: number;
  readonly members: () => readonly string[];
  /** Whether the member has not acknowledged the whole log. */
  readonly isBehind: (node: string) => boolean;
  readonly logger: Logger;
  /** Milliseconds of a monotonic clock. */
  readonly now: () => number;
}

/** With the broker's own delay (rabbitmq/rabbitmq.conf), a backlog reaches the console within 3 s. */
const POLL_MS = 500;
const ROUND_MS = 5_000;
/** By then a master that has just started has usually declared its queues. */
const FIRST_ROUND_MS = 2_000;
const ANSWER_MS_MAX = 2_000;
const STALE_MS = 15_000;
const NOT_FOUND = '404 Not Found';
/** In these states a queue reports no depth, and the API shows zeros or old numbers. */
const SILENT_STATES: readonly unknown[] = ['down', 'crashed', 'stopped', 'minority'];

interface Seen extends QueueState {
  readonly at: number;
}

/** Watches the queues of the members. */
export class QueueWatch {
  private readonly seen = new Map<string, Seen>();
  private readonly policies: PolicyWatch;
  /** Why the API does not answer; null: it does. */
  private failure: string | null = 'not asked yet';
  private timer: NodeJS.Timeout | null = null;
  private roundAt: number | null = null;
  private isReachable: boolean | null = null;

  constructor(private readonly options: QueueWatchOptions) {
    this.policies = new PolicyWatch(options.logger);
  }

  /** Policies that take away what the log needs, as sentences. */
  get warnings(): readonly string[] {
    return this.policies.warnings;
  }

  /** Why it is not known which policies there are; null: it is. */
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

  /** The member's queue as last seen; null when the API does not say. */
  of(node: string): QueueState | null {
    const seen = this.seen.get(node);
    if (seen === undefined || this.options.now() - seen.at > STALE_MS) return null;
    const { messages, bytes, overflowed } = seen;
    return { messages, bytes, overflowed };
  }

  /** Asks for all queues when a round is due, and otherwise for the possible backlogs. Never rejects. */
  async poll(): Promise<void> {
    const now = this.options.now();
    this.roundAt ??= now - POLL_MS + FIRST_ROUND_MS;
    if (now >= this.roundAt) {
      this.roundAt = now + ROUND_MS;
      return this.askAll();
    }
    // The next round finds out whether the API is back.
    if (this.isReachable === false) return;
    const { members, isBehind, queueOf } = this.options;
    const backlogs = members().filter((node) => isBehind(node) || this.of(node)?.messages !== 0);
    await Promise.all(backlogs.map((node) => this.ask(queueOf(node), 'member', (answer) => this.take(node, answer))));
  }

  /** Asks for every member's queue. Never rejects. */
  async askAll(): Promise<void> {
    const members = this.options.members();
    for (const node of [...this.seen.keys()]) if (!members.includes(node)) this.seen.delete(node);
    const { queueOf, otherQueues, appendQueues } = this.options;
    const others = new Map<string, QueuePurpose>(otherQueues().map((queue) => [queue, 'control']));
    if (appendQueues !== null)
      others.set(appendQueues.appendsQueue, 'appends').set(appendQueues.rejectedAppendsQueue, 'rejected');
    this.policies.keep(new Set([...members.map(queueOf), ...others.keys()]));
    const answers = await Promise.all([
      ...members.map((node) => this.ask(queueOf(node), 'member', (answer) => this.take(node, answer))),
      ...[...others].map(([queue, purpose]) => this.ask(queue, purpose, null)),
    ]);
    // A new master may not have declared a queue yet. If all are missing, the URL or the vhost is wrong.
    const isAnyFound = answers.includes(null);
    const failures = answers.filter((answer) => answer !== null && answer !== NOT_FOUND);
    const failure = failures[0] ?? (isAnyFound || members.length === 0 ? null : NOT_FOUND);
    this.failure = failure;
    if (members.length === 0 || this.isReachable === (failure === null)) return;
    this.isReachable = failure === null;
    if (failure === null) logEvent(this.options.logger, 'info', 'management.up');
    else logEvent(this.options.logger, 'warn', 'management.down', { reason: failure });
  }

  /** Null, or why there is no answer. */
  private async ask(
    queue: string,
    purpose: QueuePurpose,
    take: ((answer: QueueAnswer) => void) | null,
  ): Promise<string | null> {
    const { url, authorization } = this.requestFor(queue);
    try {
      const response = await fetch(url, { headers: { authorization }, signal: AbortSignal.timeout(ANSWER_MS_MAX) });
      const isMissing = response.status === 404;
      if (!response.ok && !isMissing) return `${response.status} ${response.statusText}`;
      const answer = isMissing ? null : queueSchema.parse(await response.json());
      this.policies.look(queue, purpose, answer);
      take?.(answer ?? {});
      return isMissing ? NOT_FOUND : null;
    } catch (error) {
      return error instanceof Error ? error.message : String(error);
    }
  }

  private take(node: string, answer: QueueAnswer): void {
    const { state, messages, message_bytes: bytes } = answer;
    if (messages === undefined || bytes === undefined || SILENT_STATES.includes(state)) {
      this.seen.delete(node);
      return;
    }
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
