/**
 * Sends the server-sent events of `GET /state`. They carry the changes in this node's report, and in the
 * reports of the other nodes, which the feed reads on behalf of its clients.
 *
 * A feed does nothing while it has no clients. Otherwise it builds a report every `INTERVAL_MS` and whenever
 * a client joins, however fast the log grows. Each client gets at most one event for each report.
 */
import type { ServerResponse } from 'node:http';
import { onClose } from '#http/on-close';
import { COMMENT } from '#http/reading/events';
import type { AskNode } from '#node/peers/ask-node';
import type { NodeDirectory } from '#node/peers/directory';
import type { Launcher } from '#node/peers/launcher';
import { PeerWatch } from './peer-watch';
import type { LaunchedNode, NodeReport, StateEvent } from './report';
import { StateBook } from './state-book';

const INTERVAL_MS = 100;
/**
 * A stream that has had no event for this time gets an SSE comment, so that its reader can tell an idle node
 * from one that hangs (peer-watch.ts).
 */
const BEAT_MS = 300;
const LAUNCHER_EVERY_MS = 1_000;

export interface FeedParts {
  readonly directory: NodeDirectory;
  /** Returns the present state of this node. */
  readonly report: () => NodeReport;
  readonly launcher: Launcher | null;
  readonly ask: AskNode;
  /** A client that reads nothing for this time is disconnected. */
  readonly stalledMs: number;
}

/** The properties that all clients of one feed share. */
export interface Audience {
  /** The clients' `Authorization` header, which the feed sends to the other nodes. */
  readonly authorization: string | undefined;
  /** Whether the clients want the reports of the other nodes too. */
  readonly others: boolean;
}

/** The feed for all clients of one `Audience`. */
export class StateFeed {
  /**
   * The latest report of each node. `take` returns the changes since its last call, or null if there are
   * none.
   */
  private readonly book = new StateBook();
  private readonly peers = new Map<string, PeerWatch>();
  private readonly streams = new Set<StateStream>();
  private timer: NodeJS.Timeout | null = null;
  /**
   * The last list of nodes from the *launcher*, the process that runs a local cluster. It is null until the
   * first call of the launcher has ended.
   */
  private launched: readonly LaunchedNode[] | null = null;
  private hasLaunchedChanged = false;
  private launcherAskedAt = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly parts: FeedParts,
    private readonly audience: Audience,
  ) {}

  get size(): number {
    return this.streams.size;
  }

  /** Sends events until the client leaves. The caller must have sent the headers. */
  follow(response: ServerResponse): void {
    const stream = new StateStream(response, this.parts.stalledMs);
    if (this.streams.size === 0) this.begin();
    // The existing clients get the changes up to now, so that all continue from the state that the new client
    // gets in full.
    else this.tick();
    this.streams.add(stream);
    stream.send(null, this.whole);
    onClose(response, () => this.leave(stream));
  }

  /** Ends every stream cleanly. Called when this node stops or changes its role. */
  end(): void {
    for (const stream of this.streams) stream.end();
  }

  private begin(): void {
    this.timer = setInterval(() => this.tick(), INTERVAL_MS);
    this.tick();
  }

  private leave(stream: StateStream): void {
    this.streams.delete(stream);
    if (this.streams.size > 0) return;
    if (this.timer !== null) clearInterval(this.timer);
    this.timer = null;
    for (const peer of this.peers.values()) peer.end();
    this.peers.clear();
  }

  private tick(): void {
    const { directory, report } = this.parts;
    const own = report();
    this.book.recordReport(directory.self, own);
    // The directory takes the nodes' addresses from reports. A secondary's report gives it only the leader's
    // address, so the other addresses come from the leader's report.
    directory.learn(own);
    if (this.audience.others) {
      const leading = own.leader === null ? null : this.book.reportOf(own.leader.node);
      if (leading !== null) directory.learn(leading);
      this.followPeers();
      void this.askLauncher();
    }
    const nodes = this.book.take();
    const hasChanged = nodes !== null || this.hasLaunchedChanged;
    const event = hasChanged ? this.textOf({ nodes: nodes ?? {} }, this.hasLaunchedChanged) : null;
    this.hasLaunchedChanged = false;
    for (const stream of this.streams) stream.send(event, this.whole);
  }

  private followPeers(): void {
    const { directory, ask } = this.parts;
    const { authorization } = this.audience;
    for (const node of directory.nodes) {
      const url = directory.urlOf(node) ?? '';
      const known = this.peers.get(node);
      if (known?.url === url) continue;
      known?.end();
      const changed = (change: Parameters<StateBook['recordChange']>[1]) => {
        if (this.peers.get(node) === watch) this.book.recordChange(node, change);
      };
      const watch: PeerWatch = new PeerWatch({ node, url, authorization, ask, changed });
      this.peers.set(node, watch);
    }
    for (const [node, watch] of this.peers) {
      if (directory.urlOf(node) !== null) continue;
      watch.end();
      this.peers.delete(node);
      this.book.forget(node);
      // A change cannot say that a node is gone.
      for (const stream of this.streams) stream.isBehind = true;
    }
  }

  private async askLauncher(): Promise<void> {
    const { launcher } = this.parts;
    const now = performance.now();
    if (launcher === null || now - this.launcherAskedAt < LAUNCHER_EVERY_MS) return;
    this.launcherAskedAt = now;
    const launched = await launcher.nodes();
    if (JSON.stringify(launched) === JSON.stringify(this.launched)) return;
    this.launched = launched;
    this.hasLaunchedChanged = true;
  }

  private readonly whole = (): string => this.textOf({ whole: true, nodes: this.book.whole }, true);

  private textOf(state: Pick<StateEvent, 'whole' | 'nodes'>, withLaunched: boolean): string {
    const event: StateEvent = { from: this.parts.directory.self, ...state };
    const data = withLaunched && this.launched !== null ? { ...event, launched: this.launched } : event;
    return `data: ${JSON.stringify(data)}\n\n`;
  }
}

/**
 * The stream to one client. The feed never waits for a slow client. That client misses events, and gets the
 * whole state once its buffer has drained.
 */
class StateStream {
  /** Whether the client needs the whole state before it can use a change. */
  isBehind = true;
  private sentAt = 0;
  private drainedAt = performance.now();

  constructor(
    private readonly response: ServerResponse,
    private readonly stalledMs: number,
  ) {}

  /**
   * @param event the text of the changes, or null if nothing has changed
   * @param whole returns the text of the whole state, for a client that is new or has missed an event
   */
  send(event: string | null, whole: () => string): void {
    const now = performance.now();
    if (this.response.writableNeedDrain) {
      this.isBehind ||= event !== null;
      if (now - this.drainedAt > this.stalledMs) this.response.destroy();
      return;
    }
    this.drainedAt = now;
    const keepAlive = now - this.sentAt < BEAT_MS ? null : COMMENT;
    const text = this.isBehind ? whole() : (event ?? keepAlive);
    this.isBehind = false;
    if (text === null) return;
    this.sentAt = now;
    this.response.write(text);
  }

  end(): void {
    this.response.end();
  }
}
