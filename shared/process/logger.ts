/**
 * Creates the logger of a process. It writes JSON lines to stdout, or readable lines if stdout is a terminal.
 * Each JSON line names the node and its role.
 *
 * JSON lines are written asynchronously, because a stalled reader of stdout must not stall a master. pino
 * writes the remaining lines at exit. The buffer is bounded, so that a process cannot run out of memory
 * through its own log.
 */
import pino, { type DestinationStream, type Logger } from 'pino';
import { LOG_EVENTS, type LogEvent } from '#protocol/log-events';
import type { LogLevel } from './node-settings';

/** New lines are dropped while this many bytes are waiting to be written. */
const BUFFERED_BYTES_MAX = 16 * 2 ** 20;
/**
 * The number of bytes that pino buffers before it writes. With 1, each line is still written at once. With
 * pino's default of 0, `flush` would not wait for a write in progress.
 */
const WRITTEN_BYTES_MIN = 1;

interface LoggerOptions {
  readonly level: LogLevel;
  readonly node: string;
  /** If the role is absent, the caller adds it to each line through a child logger. */
  readonly role?: string;
  /** The default is stdout. A command that prints its result to stdout logs to stderr instead. */
  readonly to?: 'stdout' | 'stderr';
}

/**
 * Logs an event. Its name becomes the field `event`, and its sentence in `LOG_EVENTS` becomes the message.
 *
 * @param facts further fields of the line. At level info and above, they must not contain a client's text.
 */
export function logEvent(
  logger: Logger,
  level: 'debug' | 'info' | 'warn' | 'error' | 'fatal',
  event: LogEvent,
  facts: object = {},
): void {
  logger[level]({ event, ...facts }, LOG_EVENTS[event]);
}

/** Creates a pino logger with ISO 8601 timestamps. */
export function createLogger({ level, node, role, to = 'stdout' }: LoggerOptions): Logger {
  const options = {
    level,
    base: role === undefined ? { node } : { node, role },
    timestamp: pino.stdTimeFunctions.isoTime,
  };
  const { isTTY, fd } = process[to];
  if (isTTY) return pino(options, prettyTo(fd));
  return pino(
    options,
    pino.destination({ dest: fd, sync: false, minLength: WRITTEN_BYTES_MIN, maxLength: BUFFERED_BYTES_MAX }),
  );
}

/**
 * Returns a stream that formats lines for a terminal. pino-pretty is loaded only here, because its 30 files
 * take a twentieth of the startup time of a process.
 */
function prettyTo(fd: number): DestinationStream {
  const pretty = require('pino-pretty') as typeof import('pino-pretty');
  return pretty({ destination: fd, sync: true, ignore: 'node,role', singleLine: true });
}
