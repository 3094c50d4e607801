/** Derives the election timeout, on which all timers of a failover are based. */

/** The default outlasts a garbage collection on a busy machine. */
export const DEFAULT_MS_MIN = 1_000;

export interface Timers {
  readonly heartbeatIntervalMs: number;
  /** Left out: it follows from the heartbeats. */
  readonly electionTimeoutMs?: number | undefined;
}

/** Silence of the master, in milliseconds, after which a voter asks for pre-votes. */
export function electionTimeoutMs(timers: Timers): number {
  return timers.electionTimeoutMs ?? Math.max(DEFAULT_MS_MIN, 2 * timers.heartbeatIntervalMs);
}

/** What a timeout gains while the master is busy with a large request: it is then no shorter than the default. */
export function busyGraceMs(timeoutMs: number): number {
  return Math.max(0, DEFAULT_MS_MIN - timeoutMs);
}

/** Interval of the messages that a failover waits for: pre-votes and vote requests. */
export function repeatMs(timers: Timers): number {
  return electionTimeoutMs(timers) / 8;
}

/** Interval of a leader's announcements to its members. The last one tells them when it has crashed. */
export function announceMs(timers: Timers): number {
  return Math.min(repeatMs(timers), Math.max(DEFAULT_MS_MIN, electionTimeoutMs(timers)) / 20);
}

/**
 * The election timeout once the master's connection is known to have ended. It outlasts a break of a quarter
 * of the timeout, with the announcement interval before it and the reconnection after it.
 */
export function disconnectTimeoutMs(timers: Timers): number {
  const timeoutMs = electionTimeoutMs(timers);
  return timeoutMs / 4 + Math.max(DEFAULT_MS_MIN, timeoutMs) / 10;
}
