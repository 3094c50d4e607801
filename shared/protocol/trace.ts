/**
 * Defines the trace effect, with which a core reports what it did or noticed. A core does no I/O, so it
 * cannot log. Its driver logs the traces, a simulation keeps them, and tests assert on them.
 */
import type { LogEvent } from './log-events';

/** One line that a core wants to have logged. */
export interface Trace {
  readonly do: 'trace';
  readonly level: 'debug' | 'info' | 'warn' | 'error';
  readonly event: LogEvent;
  /** Fields of the line. */
  readonly facts: Readonly<Record<string, unknown>>;
}

/** Creates a trace. The line's message is the event's sentence in `LOG_EVENTS`. */
export function trace(level: Trace['level'], event: LogEvent, facts: Trace['facts']): Trace {
  return { do: 'trace', level, event, facts };
}
