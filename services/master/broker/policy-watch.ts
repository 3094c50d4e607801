/**
 * Reports the RabbitMQ policies that can harm the log. RabbitMQ shows policies only in its management API,
 * which queue-watch.ts polls. Hosted brokers put generous limits on every queue, so the queue's purpose
 * decides which limits cause a warning:
 *
 *     member     None, because the member fetches whatever its queue drops or refuses.
 *     control    Any limit that a short backlog of acks, heartbeats and votes can reach.
 *     appends    Anything that drops a message, because the queue holds the only copy. That includes the
 *                queue's declaration and the broker's default delivery limit.
 *     rejected   Anything that drops a message early, or is about to refuse messages. A refusal would
 *                hold up the append queue.
 */

import type { Logger } from 'pino';
import { z } from 'zod';
import { logEvent } from '#process/logger';
import { REJECTED_BYTES_MAX } from '#protocol/topology';

/** The keys of a policy that limit a queue. */
const LIMITS: ReadonlySet<string> = new Set([
  'delivery-limit',
  'max-length',
  'max-length-bytes',
  'message-ttl',
  'expires',
  'overflow',
]);

/**
 * The lowest harmless value of each limit. If a limit is set lower, a node that stalls for a few seconds can
 * exceed it. The times are in milliseconds, and are longer than every timeout of the protocol.
 */
const HARMLESS_MIN: Readonly<Record<string, number>> = {
  'max-length': 10_000,
  'max-length-bytes': 64 * 1024 * 1024,
  'message-ttl': 10_000,
  expires: 10_000,
};

/** A queue that is filled to this share of a limit will soon refuse messages. */
const NEARLY_FULL = 0.75;

/**
 * A queue as the management API describes it. The depth is missing until the queue's broker has reported it.
 */
export const queueSchema = z.object({
  state: z.string().nullish(),
  messages: z.number().optional(),
  message_bytes: z.number().optional(),
  policy: z.string().nullish(),
  operator_policy: z.string().nullish(),
  effective_policy_definition: z.unknown().optional(),
  arguments: z.unknown().optional(),
  durable: z.boolean().optional(),
  auto_delete: z.boolean().optional(),
  /** The effective limit of a quorum queue, since RabbitMQ 4.0: a number or `unlimited`. */
  delivery_limit: z.unknown().optional(),
});

export type QueueAnswer = z.infer<typeof queueSchema>;
export type QueuePurpose = 'member' | 'control' | 'appends' | 'rejected';
type Setting = readonly [name: string, value: unknown];

/** A delivery limit that no message reaches. */
const UNREACHABLE_DELIVERIES = 1_000_000;

const APPENDS_ADVICE =
  'it can drop confirmed appends; use a durable queue without auto-delete or TTL, delivery-limit=2000000000, and overflow=reject-publish with a length limit';

/** For each purpose of a queue, the function that picks the settings to report. */
const REPORTED: Readonly<Record<QueuePurpose, (answer: QueueAnswer) => readonly Setting[]>> = {
  member: (answer) => limitsIn(answer.effective_policy_definition),
  control: (answer) => limitsIn(answer.effective_policy_definition).filter(isTight),
  appends: settingsThatDrop,
  rejected: harmfulToRejected,
};

export class PolicyWatch {
  /** The report on each queue that has a reported limit, by the queue's name. */
  private readonly limited = new Map<string, { readonly sentence: string; readonly isWarning: boolean }>();

  constructor(private readonly logger: Logger) {}

  get warnings(): readonly string[] {
    return [...this.limited.values()].filter(({ isWarning }) => isWarning).map(({ sentence }) => sentence);
  }

  /** Forgets all queues except these. */
  keep(queues: ReadonlySet<string>): void {
    for (const queue of this.limited.keys()) if (!queues.has(queue)) this.limited.delete(queue);
  }

  /**
   * Updates the report on a queue, and logs the report if it is new. `answer` is null if the queue does not
   * exist.
   */
  look(queue: string, purpose: QueuePurpose, answer: QueueAnswer | null): void {
    const harmful = REPORTED[purpose](answer ?? {});
    if (harmful.length === 0) {
      this.limited.delete(queue);
      return;
    }
    const policy = [answer?.policy, answer?.operator_policy].filter((name) => name).join(' and ');
    const limits = harmful.map(([key, value]) => `${key}=${String(value)}`).join(', ');
    const cause = policy === '' ? 'an argument or a default of the broker' : `the policy ${policy}`;
    const advice = purpose === 'appends' ? APPENDS_ADVICE : "exempt the log's queues from it";
    const sentence = `${cause} limits the queue ${queue} (${limits}): ${advice}`;
    if (this.limited.get(queue)?.sentence === sentence) return;
    const isWarning = purpose !== 'member';
    this.limited.set(queue, { sentence, isWarning });
    const facts = { queue, policy, settings: Object.fromEntries(harmful) };
    logEvent(this.logger, isWarning ? 'warn' : 'info', 'queue.policy', facts);
  }
}

/** Returns the limits in a policy's definition or a queue's arguments, under the names that a policy uses. */
function limitsIn(table: unknown): readonly Setting[] {
  const settings = typeof table === 'object' && table !== null ? Object.entries(table) : [];
  return settings
    .map(([name, value]): Setting => [name.replace(/^x-/, ''), value])
    .filter(
      ([name, value]) => LIMITS.has(name) && !(name === 'delivery-limit' && Number(value) >= UNREACHABLE_DELIVERIES),
    );
}

function isTight([name, value]: Setting): boolean {
  return Number(value) < (HARMLESS_MIN[name] ?? Number.NEGATIVE_INFINITY);
}

/**
 * Returns the limits to report for the rejected queue, which keeps copies of the messages that the master has
 * rejected. By design, that queue drops its oldest messages beyond `REJECTED_BYTES_MAX`, so `drop-head` is
 * harmless. An `overflow` that refuses messages counts once the queue is nearly full, and a length limit
 * counts if it is tight. Every other limit always counts.
 */
function harmfulToRejected(answer: QueueAnswer): readonly Setting[] {
  const { messages = 0, message_bytes: bytes = 0 } = answer;
  const limits = limitsIn(answer.effective_policy_definition);
  const lengthMax = Number(new Map(limits).get('max-length') ?? Number.POSITIVE_INFINITY);
  const isNearlyFull = Math.max(messages / lengthMax, bytes / REJECTED_BYTES_MAX) >= NEARLY_FULL;
  return limits.filter(([name, value]) => {
    if (name === 'overflow') return value !== 'drop-head' && isNearlyFull;
    return !name.startsWith('max-length') || isTight([name, value]);
  });
}

/** Returns the settings that can drop a confirmed message. A length limit with `reject-publish` cannot. */
function settingsThatDrop(answer: QueueAnswer): readonly Setting[] {
  const effective = typeof answer.delivery_limit === 'number' ? { 'delivery-limit': answer.delivery_limit } : {};
  const settings = [answer.effective_policy_definition, answer.arguments, effective].flatMap(limitsIn);
  const overflows = settings.filter(([name]) => name === 'overflow');
  const rejectsWhenFull = overflows.length > 0 && overflows.every(([, value]) => value === 'reject-publish');
  const lastByName = new Map(settings);
  // The broker deletes an auto-delete queue, with its messages, whenever the master stops consuming.
  if (answer.auto_delete === true) lastByName.set('auto-delete', true);
  if (answer.durable === false) lastByName.set('durable', false);
  return [...lastByName].filter(([name]) => {
    if (name === 'delivery-limit') return answer.delivery_limit !== 'unlimited';
    if (name.startsWith('max-length')) return !rejectsWhenFull;
    return name !== 'overflow';
  });
}
