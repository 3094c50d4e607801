/** The log function of the code that talks to the broker. */
import type { LogEvent } from '#protocol/log-events';

/** Levels of the lines that a link logs. */
export type TraceLevel = 'debug' | 'info' | 'warn' | 'error';
/** Logs a constant sentence with the facts as fields. */
export type Trace = (level: TraceLevel, event: LogEvent, fields: Readonly<Record<string, unknown>>) => void;
