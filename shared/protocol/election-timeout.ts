/**
 * Derives the election timeout from the settings, and the other timers of a failover from that timeout. All
 * times are in milliseconds. services/promotable/README.md lists the files with other timers.
 */

/** The shortest default of the election timeout. It outlasts a garbage collection on a busy machine. */
export const DEFAULT_MS_MIN = 1_000;

export interface Timers {
  readonly heartbeatIntervalMs: number;
  /** If this setting is absent, the timeout is derived from the heartbeat interval. */
  readonly electionTimeoutMs?: number | undefined;
}

/** Returns how long the master must be silent before a voter asks for pre-votes. */
export function electionTimeoutMs(timers: Timers): number {
  return timers.electionTimeoutMs ?? Math.max(DEFAULT_MS_MIN, 2 * timers.heartbeatIntervalMs);
}

/**
 * Returns the time that is added to the election timeout while the master is busy with a large request. It
 * raises a shorter timeout to `DEFAULT_MS_MIN`.
 */
export function busyGraceMs(timeoutMs: number): number {
  return Math.max(0, DEFAULT_MS_MIN - timeoutMs);
}

/**
 * Returns the interval at which pre-votes and vote requests are repeated. It is a fraction of the election
 * timeout, because a failover waits for these messages.
 */
export function repeatMs(timers: Timers): number {
  return electionTimeoutMs(timers) / 8;
}

/**
 * Returns the interval of the master's announcements. The members time the master's silence from its last
 * announcement, so they know the time of a crash to within this interval.
 */
export function announceMs(timers: Timers): number {
  return Math.min(repeatMs(timers), Math.max(DEFAULT_MS_MIN, electionTimeoutMs(timers)) / 20);
}

/**
 * Returns the shortened election timeout, which applies once the master's connection is known to have ended.
 *
 * The first term is the longest connection break that a master is meant to survive. The second term covers
 * the announcement interval before the break, and the reconnection after it.
 */
export function disconnectTimeoutMs(timers: Timers): number {
  const timeoutMs = electionTimeoutMs(timers);
  return timeoutMs / 4 + Math.max(DEFAULT_MS_MIN, timeoutMs) / 10;
}
