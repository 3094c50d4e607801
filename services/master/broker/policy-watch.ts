/**
 * Policies of the broker's operator that take away what this log needs of its queues: what they drop
 * has to be fetched, said again, or waited for. RabbitMQ shows policies in its management API only;
 * over AMQP their effects are seen (holes, queues that are gone), but not the policy.
 *
 * The queue of appends holds the only copy of its messages. For it, the arguments that a client
 * declared it with and the broker's default delivery limit are reported too.
 */

import type { Logger } from 'pino';
import { z } from 'zod';
import { logEvent } from '#process/logger';

/**
 * What a policy must not say of these queues; RabbitMQ takes the lower of a policy's limit and the
 * queue's own.
 */
const HARMFUL: ReadonlySet<string> = new Set([
  'delivery-limit',
  'max-length',
  'max-length-bytes',
  'message-ttl',
  'expires',
  'overflow',
]);

export const policySchema = z.object({
  policy: z.string().nullish(),
  operator_policy: z.string().nullish(),
  effective_policy_definition: z.unknown().optional(),
  arguments: z.unknown().optional(),
  /** The effective limit of a quorum queue, since RabbitMQ 4.0: a number or `unlimited`. */
  delivery_limit: z.unknown().optional(),
});

type QueueAnswer = z.infer<typeof policySchema>;
type Setting = readonly [name: string, value: unknown];

/** A delivery limit that no message reaches. */
const UNREACHABLE_DELIVERIES = 1_000_000;

const APPENDS_ADVICE =
  'it can drop confirmed appends; use no TTL, delivery-limit=2000000000, and overflow=reject-publish with a length limit';

export class PolicyWatch {
  /** A sentence for each queue that a policy limits. */
  private readonly limited = new Map<string, string>();

  constructor(
    private readonly logger: Logger,
    private readonly appendsQueue: string | null,
  ) {}

  get warnings(): readonly string[] {
    return [...this.limited.values()];
  }

  /** Forgets queues that are not asked for any more. */
  keep(queues: ReadonlySet<string>): void {
    for (const queue of this.limited.keys()) if (!queues.has(queue)) this.limited.delete(queue);
  }

  /** A queue as the API has it; null: there is none. Each change is logged once. */
  look(queue: string, answer: QueueAnswer | null): void {
    const isAppends = queue === this.appendsQueue;
    const harmful = isAppends ? settingsThatDrop(answer ?? {}) : harmfulIn(answer?.effective_policy_definition);
    if (harmful.length === 0) {
      this.limited.delete(queue);
      return;
    }
    const policy = [answer?.policy, answer?.operator_policy].filter((name) => name).join(' and ');
    const said = harmful.map(([key, value]) => `${key}=${String(value)}`).join(', ');
    const cause = policy === '' ? 'an argument or a default of the broker' : `the policy ${policy}`;
    const advice = isAppends ? APPENDS_ADVICE : "exempt the log's queues from it";
    const sentence = `${cause} limits the queue ${queue} (${said}): ${advice}`;
    if (this.limited.get(queue) === sentence) return;
    this.limited.set(queue, sentence);
    logEvent(this.logger, 'warn', 'queue.policy', { queue, policy, settings: Object.fromEntries(harmful) });
  }
}

/** The limits among a policy's keys or a queue's arguments, by their names in a policy. */
function harmfulIn(table: unknown): readonly Setting[] {
  const settings = typeof table === 'object' && table !== null ? Object.entries(table) : [];
  return settings
    .map(([name, value]): Setting => [name.replace(/^x-/, ''), value])
    .filter(
      ([name, value]) => HARMFUL.has(name) && !(name === 'delivery-limit' && Number(value) >= UNREACHABLE_DELIVERIES),
    );
}

/** The limits that drop a confirmed message. A length limit that rejects publishes does not. */
function settingsThatDrop(answer: QueueAnswer): readonly Setting[] {
  const effective = typeof answer.delivery_limit === 'number' ? { 'delivery-limit': answer.delivery_limit } : {};
  const settings = [answer.effective_policy_definition, answer.arguments, effective].flatMap(harmfulIn);
  const overflows = settings.filter(([name]) => name === 'overflow');
  const rejects = overflows.length > 0 && overflows.every(([, value]) => value === 'reject-publish');
  return [...new Map(settings)].filter(([name]) => {
    if (name === 'delivery-limit') return answer.delivery_limit !== 'unlimited';
    return name.startsWith('max-length') ? !rejects : name !== 'overflow';
  });
}
