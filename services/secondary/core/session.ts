/**
 * Tracks a secondary's connection to the broker, and whether it has asked the driver to consume the entries
 * queue.
 *
 *     idle ──`consume`──▶ consuming ──connection lost, queue gone, pause or `stop`──▶ idle
 */
import type { SecondaryEffect } from './events';

/** Other code reads the fields, but only the methods change them. */
export class Session {
  /** The node's inbox is bound and consumed. */
  connected = false;
  /** Another process runs under this node id. */
  lockedOut = false;
  /** The driver has been asked to consume the entries queue. */
  consuming = false;
  /** An operator has paused the node as an injected fault. The pause outlives the connection. */
  paused = false;

  becomeUp(): void {
    this.connected = true;
    this.lockedOut = false;
  }

  becomeDown(): void {
    this.connected = false;
    this.consuming = false;
  }

  becomeLockedOut(): void {
    this.lockedOut = true;
  }

  /** Asks the driver to consume, unless the node already consumes, is paused or is disconnected. */
  consume(out: SecondaryEffect[]): void {
    if (!this.connected || this.consuming || this.paused) return;
    this.consuming = true;
    out.push({ do: 'consume' });
  }

  stop(out: SecondaryEffect[]): void {
    this.consuming = false;
    out.push({ do: 'stopConsuming' });
  }

  /** Records that the entries queue is gone, which has ended its consumption. */
  recordMissing(): void {
    this.consuming = false;
  }

  /** Begins or ends a pause. Returns false if the node was in that state already. */
  pause(paused: boolean, out: SecondaryEffect[]): boolean {
    if (paused === this.paused) return false;
    this.paused = paused;
    if (paused) this.stop(out);
    return true;
  }
}
