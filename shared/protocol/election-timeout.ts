/** Derives the election timeout, on which all timers of a failover are based. */

/** Below this, a garbage collection or a busy machine would cause elections. */
const ELECTION_TIMEOUT_MS_MIN = 1_000;

/** Silence of the master, in milliseconds, after which a voter asks for pre-votes. */
export function electionTimeoutMs(heartbeatIntervalMs: number): number {
  return Math.max(ELECTION_TIMEOUT_MS_MIN, 2 * heartbeatIntervalMs);
}

/** Interval of the messages that a failover waits for: direct announcements, pre-votes and claims. */
export function repeatMs(heartbeatIntervalMs: number): number {
  return electionTimeoutMs(heartbeatIntervalMs) / 8;
}
