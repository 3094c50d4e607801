/**
 * Picks the messages that RabbitMQ cannot convert to AMQP 0-9-1 from those that a sweep holds (screening.ts).
 *
 * Most show it by a value, such as a UUID, so one sweep finds all of them. Any other is recognized by its
 * place in the queue after it has crashed a get: a classic queue puts it back at the front, and a quorum
 * queue behind the other returned messages.
 */
import type { ConsumeMessage } from 'amqplib/callback_api';
import type { HeldMessage } from '#amqp/amqp10/hold';
import { readAmqp10 } from '#amqp/amqp10/message';
import { invalidRequest, type Problem } from '#http/problem';

const UNCONVERTIBLE = 'RabbitMQ cannot convert from AMQP 1.0 to 0-9-1';

interface Unconvertible extends Pick<HeldMessage, 'accept'> {
  readonly message: ConsumeMessage;
  readonly problem: Problem;
}

interface Evidence {
  readonly isClassic: boolean;
  /** True if the message of the last get is known to have crashed it. */
  readonly blamesLastGet: boolean;
}

export function unconvertibleAmong(
  held: readonly HeldMessage[],
  { isClassic, blamesLastGet }: Evidence,
): readonly Unconvertible[] {
  const messages = held.map(({ bytes, accept }) => ({ ...readAmqp10(bytes), accept }));
  const lastGot = isClassic ? messages[0] : messages.findLast(({ isRedelivered }) => isRedelivered);
  const blamed = blamesLastGet && lastGot?.isRedelivered === true ? lastGot : null;
  return messages
    .filter((each) => each.obstacle !== null || each === blamed)
    .map(({ properties, content, obstacle, accept }) => {
      const fault =
        obstacle === null
          ? { path: '', message: `the message has a part that ${UNCONVERTIBLE}` }
          : { path: obstacle.name, message: `holds ${obstacle.holds}, which ${UNCONVERTIBLE}; send a string` };
      // No master has seen the message before, so it lacks the right of a redelivery to a lookup
      // (user-grant.ts).
      const message = { properties, content, fields: { redelivered: false } } as ConsumeMessage;
      return { message, problem: invalidRequest([fault]), accept };
    });
}
