/**
 * Keeps the latest report of every node for a feed (feed.ts), and collects the changes since the feed's last
 * event. Reports are compared field by field, so an event about a node under load carries little more than
 * its positions.
 */
import type { NodeReport, ReportChange, StateEvent } from './report';

type Fields = Record<string, unknown>;

/**
 * The report's timestamp differs every time, so it does not count as a change. It is sent along with any
 * other change.
 */
const TIME = 'atMs';

export class StateBook {
  /** The latest reports by node id. Null means that the node cannot be read. */
  private readonly known = new Map<string, Fields | null>();
  private changes = new Map<string, Fields | null>();
  /** The fields of the local node's last whole report, as JSON. */
  private readonly texts = new Map<string, string>();

  /** Records a whole report of the local node, whose id is `node`, and notes the fields that have changed. */
  recordReport(node: string, report: NodeReport): void {
    const changed: Fields = {};
    for (const [field, value] of Object.entries(report)) {
      if (field === TIME) continue;
      const text = JSON.stringify(value);
      if (this.texts.get(field) === text) continue;
      this.texts.set(field, text);
      changed[field] = value;
    }
    if (Object.keys(changed).length > 0) this.recordChange(node, { ...changed, atMs: report.atMs });
    // A reader computes ages from `atMs`, so a client that joins later needs the present time.
    this.known.set(node, { ...report });
  }

  /**
   * Records a change of a node's report. Null means that the node cannot be read. A partial change is ignored
   * unless a whole report is known.
   */
  recordChange(node: string, change: ReportChange | null): void {
    const known = this.known.get(node);
    if (change === null) {
      if (known === null) return;
      this.known.set(node, null);
      this.changes.set(node, null);
    } else if ('role' in change) {
      // A change that includes `role` is a whole report, and replaces all that was known of the node.
      this.known.set(node, { ...change });
      this.changes.set(node, { ...change });
    } else if (known !== undefined && known !== null) {
      this.known.set(node, { ...known, ...change });
      this.changes.set(node, { ...this.changes.get(node), ...change });
    }
  }

  /** Forgets a node that no longer belongs to the log. */
  forget(node: string): void {
    this.known.delete(node);
    this.changes.delete(node);
  }

  /** Returns and clears the changes since the last call. Returns null if there are none. */
  take(): StateEvent['nodes'] | null {
    if (this.changes.size === 0) return null;
    const taken = Object.fromEntries(this.changes);
    this.changes = new Map();
    return taken;
  }

  /** The latest reports of all nodes. */
  get whole(): StateEvent['nodes'] {
    return Object.fromEntries(this.known);
  }

  /** Returns the latest report of a node, or null if the node cannot be read or has not been read yet. */
  reportOf(node: string): NodeReport | null {
    return (this.known.get(node) ?? null) as NodeReport | null;
  }
}
