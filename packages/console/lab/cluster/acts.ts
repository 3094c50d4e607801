/**
 * Defines the acts: the things that a user or a scene can do to a cluster in the lab. performing.ts carries
 * them out.
 *
 * An act is plain data, so a list of timed acts can replay a session. Saved links contain such lists
 * (../play/address.ts), which makes the names in this schema a stored format.
 */
import { z } from 'zod';
import { ID_LENGTH_MAX } from '#protocol/entry';
import { NAME_PATTERN } from '#protocol/topology';

const node = z.string().regex(NAME_PATTERN);
const writeConcern = z.union([z.number().int().min(1).max(99), z.enum(['majority', 'all'])]);
const rate = z.number().min(0).max(1).optional();
const ms = z.number().int().min(0).max(600_000);

/**
 * The longest message, in characters. The simulated broker would take more, but the message must fit in a
 * link.
 */
const MESSAGE_LENGTH_MAX = 10_000;
/** The highest load, in appends per second. It is more than the simulation can run in real time. */
export const LOAD_MAX = 10_000;

const act = <Name extends string, Fields extends z.ZodRawShape>(name: Name, fields: Fields) =>
  z.strictObject({ do: z.literal(name), ...fields });

export const actSchema = z.discriminatedUnion('do', [
  act('append', {
    message: z.string().max(MESSAGE_LENGTH_MAX),
    w: writeConcern,
    id: z.string().min(1).max(ID_LENGTH_MAX),
    timeoutMs: ms.nullable(),
    expectedSeq: z.number().int().min(0).nullable(),
    stream: z.string().optional(),
    type: z.string().optional(),
    expectedVersion: z.number().optional(),
    /** The node that the client asks. By default, it asks the current master (leader.ts). */
    to: node.optional(),
  }),
  /** The client of the append with this id disconnects before it is answered. */
  act('leave', { id: z.string().min(1).max(ID_LENGTH_MAX) }),
  /** Background clients append at this rate from now on. A rate of 0 stops them. */
  act('load', { perSecond: z.number().min(0).max(LOAD_MAX), w: writeConcern }),

  act('start', { node }),
  /** The node shuts down gracefully, and sends a shutdown notice first. */
  act('stop', { node }),
  /** The process ends at once. A write that it has not synced survives in the page cache. */
  act('kill', { node }),
  /** The process ends at once, and a write that it has not synced is lost. Its sent messages still arrive. */
  act('lose power', { node }),
  /** The process is suspended until `thaw` or `heal`, as by SIGSTOP. */
  act('freeze', { node }),
  act('thaw', { node }),
  /** An operator asks the master to transfer leadership to this node. */
  act('transfer', { to: node }),
  /** An operator forces the log to continue without a majority of its voters (forcing.ts). */
  act('force', {}),

  /** The node is cut off from the broker, until `join` or `heal`. */
  act('cut', { node }),
  act('join', { node }),
  /** The node's connection breaks once, and the node reconnects. */
  act('blink', { node }),
  /** A secondary's injected faults change, as with `PUT /faults`. */
  act('faults', {
    node,
    change: z.strictObject({
      delayMs: ms.optional(),
      failRate: rate,
      dropRate: rate,
      duplicateRate: rate,
      reorderRate: rate,
      paused: z.boolean().optional(),
    }),
  }),

  /** Every write and every sync takes `ms` milliseconds longer. */
  act('slow disk', { node, ms }),
  act('fill disk', { node, isFull: z.boolean() }),
  /** The node is killed, and finds an empty disk at its next start. */
  act('lose disk', { node }),
  /** A bit flips, and the node is killed. It keeps the records before the damage, under a new store id. */
  act('damage disk', { node }),

  act('stop broker', { losesData: z.boolean() }),
  act('start broker', {}),
  /** The broker's memory alarm is raised or cleared. During the alarm, the broker accepts no publishes. */
  act('block publishers', { isBlocked: z.boolean() }),
  /**
   * The broker forgets who holds the lock, as it does after a network partition. The next master gets the
   * lock, while the former master still believes that it holds it.
   */
  act('forget lock', {}),
  /** The messages that wait in the node's queue are lost. */
  act('purge queue', { node }),

  /** The message in flight with the id `hop` is dropped, delayed or duplicated (../traffic/traffic.ts). */
  act('tamper', { hop: z.number().int().min(1), how: z.enum(['drop', 'delay', 'duplicate']) }),

  /** Every fault ends, and every stopped node starts. */
  act('heal', {}),
]);

export type Act = Readonly<z.infer<typeof actSchema>>;
export type ActOf<Name extends Act['do']> = Extract<Act, { readonly do: Name }>;

/** An act with its time, in simulated milliseconds since the cluster started. */
export interface TimedAct {
  readonly atMs: number;
  readonly act: Act;
}

/**
 * Returns the next of the messages Msg1, Msg2 and so on. The log's head could not number them, because it
 * omits the appends that are not synced yet, and those that were lost.
 */
export function nextMessageAfter(acts: readonly TimedAct[]): string {
  const numbers = acts.map(({ act }) => (act.do === 'append' && /^Msg(\d{1,9})$/.exec(act.message)?.[1]) || 0);
  return `Msg${Math.max(0, ...numbers.map(Number)) + 1}`;
}
