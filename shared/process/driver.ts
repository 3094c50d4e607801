/**
 * Drives a pure state machine: passes it one event at a time, and performs the effects of each step in order.
 *
 * An effect may dispatch a new event synchronously. That event is queued until all effects of the current
 * step have been performed, so the machine is never re-entered. services/node/driver.ts runs a node's core in
 * this way.
 */

import { type Stepped, stepped } from './steps';

export class MachineDriver<Event, Effect> {
  private readonly queue: Event[] = [];
  private isStepping = false;

  constructor(
    private readonly options: {
      /**
       * Computes the effects of an event, and throws only if an invariant is broken. `now` is in milliseconds
       * of the monotonic clock.
       */
      readonly step: (now: number, event: Event) => readonly Effect[];
      readonly perform: (effect: Effect) => void;
      readonly fail: (error: unknown) => void;
    },
  ) {}

  /**
   * Runs a step for the event now, or queues the event if a step is running. An exception from `step` or
   * `perform` is passed to `fail`, not to the caller.
   */
  dispatch(event: Event): void {
    this.queue.push(event);
    if (this.isStepping) return;
    this.isStepping = true;
    try {
      for (let next = this.queue.shift(); next !== undefined; next = this.queue.shift()) {
        const effects = this.options.step(performance.now(), next);
        // `stepped` is a diagnostics channel, through which tools such as the benchmark observe the steps.
        if (stepped.hasSubscribers) stepped.publish({ event: next, effects } satisfies Stepped<Event, Effect>);
        for (const effect of effects) this.options.perform(effect);
      }
    } catch (error) {
      this.options.fail(error);
    } finally {
      this.isStepping = false;
    }
  }
}
