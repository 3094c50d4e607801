/**
 * Defines the diagnostics channels (`node:diagnostics_channel`) of a node. A preloaded module
 * (`node --require FILE`) can subscribe to them to see what the node does and when, without any change to the
 * node's code. The benchmark's recorders (bench/recorders) work in this way. A channel without a subscriber
 * costs its publisher one comparison.
 *
 * To trace an append, follow the steps of the node's core (its state machine). The relevant events are
 * `append`, `stored`, `confirmed`, `delivery` and `wire` (for an ack). The relevant effects are `store`,
 * `publish`, `send` and `answer`. Node's own channels `http.server.request.start` and
 * `http.server.response.finish` cover the HTTP part.
 */
import { channel } from 'node:diagnostics_channel';

/**
 * A message on `stepped`: an event that the core has processed, and the effects that are yet to be performed.
 */
export interface Stepped<Event, Effect> {
  readonly event: Event;
  readonly effects: readonly Effect[];
}

/** Publishes each step of the node's core, after it is computed and before its effects are performed. */
export const stepped = channel('replicated-log.stepped');

/** A message on `answered`. */
export interface Answered {
  /** Node's `ServerResponse`, which also identifies the request on Node's own channels. */
  readonly response: object;
  /** The seq of the appended entry. */
  readonly seq: number;
}

/** Publishes a message when a single append has been acknowledged, just before its response is written. */
export const answered = channel('replicated-log.answered');
