/**
 * Sends those who watch this node what changes: of this node, and of the others, which it reads for
 * them. Nothing is done while nobody watches. However many watch, and however fast the log grows, a
 * report is built ten times a second, and each stream gets at most one event for it.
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
/** A stream without an event gets a comment, so that a node that hangs is noticed (peer-watch.ts). */
const BEAT_MS = 300;
const LAUNCHER_EVERY_MS = 1_000;

export interface FeedParts {
  readonly directory: NodeDirectory;
  /** The state of this node, now. */
  readonly report: () => NodeReport;
  readonly launcher: Launcher | null;
  readonly ask: AskNode;
  /** A client that takes nothing for so long is cut off. */
  readonly stalledMs: number;
}

/** Whom a feed is for. */
export interface Audience {
  /** Their `Authorization`, which the other nodes are asked with. */
  readonly authorization: string | undefined;
  /** Whether they want to hear of the other nodes. */
  readonly others: boolean;
}

/** One feed for all who watch with the same rights. */
export class StateFeed {
  private readonly book = new StateBook();
  private readonly peers = new Map<string, PeerWatch>();
  private readonly streams = new Set<StateStream>();
  private timer: NodeJS.Timeout | null = null;
  private launched: readonly LaunchedNode[] | null = null;
  private isLaunchedNew = false;
  private launcherAskedAt = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly parts: FeedParts,
    private readonly audience: Audience,
  ) {}

  get size(): number {
    return this.streams.size;
  }

  /** Sends events until the client leaves. The headers must be sent. */
  follow(response: ServerResponse): void {
    const stream = new StateStream(response, this.parts.stalledMs);
    if (this.streams.size === 0) this.begin();
    // Those who were there get what has changed up to here, and the new one all of it.
    else this.tick();
    this.streams.add(stream);
    stream.send(null, this.whole);
    onClose(response, () => this.leave(stream));
  }

  /** Ends every stream in order: this node stops, or changes its role. */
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
    directory.learn(own);
    if (this.audience.others) {
      const leading = own.leader === null ? null : this.book.reportOf(own.leader.node);
      if (leading !== null) directory.learn(leading);
      this.followPeers();
      void this.askLauncher();
    }
    const nodes = this.book.take();
    const event = nodes === null && !this.isLaunchedNew ? null : this.textOf(nodes ?? {}, this.isLaunchedNew);
    this.isLaunchedNew = false;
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
    this.isLaunchedNew = true;
  }

  private readonly whole = (): string => this.textOf(this.book.whole, this.launched !== null);

  private textOf(nodes: StateEvent['nodes'], withLaunched: boolean): string {
    const event: StateEvent = { from: this.parts.directory.self, nodes };
    const said = withLaunched && this.launched !== null ? { ...event, launched: this.launched } : event;
    return `data: ${JSON.stringify(said)}\n\n`;
  }
}

/** One client. It never waits for a slow one: that one gets all that is known once it has caught up. */
class StateStream {
  private isBehind = true;
  private sentAt = 0;
  private takenAt = performance.now();

  constructor(
    private readonly response: ServerResponse,
    private readonly stalledMs: number,
  ) {}

  /** @param event what has changed; null: nothing */
  send(event: string | null, whole: () => string): void {
    const now = performance.now();
    if (this.response.writableNeedDrain) {
      this.isBehind ||= event !== null;
      if (now - this.takenAt > this.stalledMs) this.response.destroy();
      return;
    }
    this.takenAt = now;
    const text = this.isBehind ? whole() : (event ?? (now - this.sentAt < BEAT_MS ? null : COMMENT));
    this.isBehind = false;
    if (text === null) return;
    this.sentAt = now;
    this.response.write(text);
  }

  end(): void {
    this.response.end();
  }
}
