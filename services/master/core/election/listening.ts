/**
 * Collects what the other nodes report about their logs, and measures how long this master has listened to
 * them while holding the lock.
 *
 * Some decisions assume that a silent node is down. For example, a master bootstraps a log, forces a log, or
 * leads as the only voter because it has heard of no better log. That assumption is only sound after
 * UNHEALTHY_AFTER_MS, in which every node that is up sends at least one heartbeat. A broker that blocks
 * publishers silences those nodes too, so the time starts again after an alarm.
 */
import { ForeignNodes } from './foreign-nodes';
import { HeardLogs } from './heard-logs';

/** The reports that this node has heard, and the time for which it has listened, in milliseconds. */
export class Listening {
  /** The log that each node reports. */
  readonly heard: HeardLogs;
  /** Nodes that hold another log. */
  readonly foreigners = new ForeignNodes();
  /**
   * Some node has reported a log while this node was blank. The flag stays set when that node falls silent,
   * because it still holds the log.
   */
  hasHeardOfALog = false;
  /** The time at which listening began, or null while this node does not hold the lock. */
  private since: number | null = null;
  /** The broker blocks publishers, and so silences the nodes that are up. */
  private isSilenced = false;

  /** @param silenceMs the longest time for which a node that is up sends no message */
  constructor(private readonly silenceMs: number) {
    // A report that is not repeated within this time is forgotten.
    this.heard = new HeardLogs(2 * silenceMs);
  }

  begin(now: number): void {
    this.since = now;
  }

  /** Stops listening after the connection or the lock is lost. Nodes that are up will be heard again. */
  end(): void {
    this.since = null;
    this.heard.clear();
  }

  /** Records that the broker has blocked or unblocked publishers, and restarts the listening time. */
  setSilenced(now: number, isSilenced: boolean): void {
    this.isSilenced = isSilenced;
    if (this.since !== null) this.since = now;
  }

  /** Returns whether this node has listened long enough to have heard every node that is up. */
  isComplete(now: number): boolean {
    return this.since !== null && !this.isSilenced && now - this.since >= this.silenceMs;
  }
}
