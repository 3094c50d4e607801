/** Defines the logging function of the code that talks to the broker. */
import type { LogEvent } from '#protocol/log-events';

export type TraceLevel = 'debug' | 'info' | 'warn' | 'error';
/** Logs an event. Its message is constant, and the details go into `fields`. */
export type Trace = (level: TraceLevel, event: LogEvent, fields: Readonly<Record<string, unknown>>) => void;
