/**
 * Follows another node's report through that node's `GET /state?others=false`. Without the parameter, the
 * nodes would ask each other in a circle.
 *
 *     connecting ──events──▶ following ──the stream breaks, or is silent──▶ lost ──▶ connecting …
 *                               └──the node ends the stream cleanly──▶ connecting
 *
 * A node that changes its role ends its streams, and answers the next request a moment later. So after a
 * clean end, the node counts as lost only if that next request fails.
 */
import type { IncomingMessage } from 'node:http';
import { setTimeout as pause } from 'node:timers/promises';
import { createParser } from 'eventsource-parser';
import { type AskNode, urlAt } from '#node/peers/ask-node';
import type { ReportChange, StateEvent } from './report';

/**
 * A node is lost after this silence, in which three keep-alive comments (`BEAT_MS` in feed.ts) are missing.
 * People should see within a second that a node is gone.
 */
const SILENT_MS_MAX = 900;
const RETRY_MS = 300;
/** The limit on the size of an event. No report is that large. */
const EVENT_CHARACTERS_MAX = 2 ** 22;

interface PeerWatchOptions {
  readonly node: string;
  /** The URL of that node's HTTP adapter. */
  readonly url: string;
  /** The `Authorization` header of the clients on whose behalf this node follows the other node. */
  readonly authorization: string | undefined;
  readonly ask: AskNode;
  /** Called with each change of the node's report, or with null if the node cannot be read. */
  readonly changed: (change: ReportChange | null) => void;
}

export class PeerWatch {
  private readonly ending = new AbortController();

  /** Begins to follow the node at once. */
  constructor(private readonly options: PeerWatchOptions) {
    void this.run();
  }

  get url(): string {
    return this.options.url;
  }

  end(): void {
    this.ending.abort();
  }

  private async run(): Promise<void> {
    const { signal } = this.ending;
    while (!signal.aborted) {
      const endedCleanly = await this.follow().catch(() => false);
      if (signal.aborted) return;
      if (!endedCleanly) this.options.changed(null);
      await pause(endedCleanly ? 0 : RETRY_MS, undefined, { signal }).catch(() => undefined);
    }
  }

  /**
   * Follows one stream until it is over. Resolves with true if the node has ended it cleanly after at least
   * one event.
   */
  private async follow(): Promise<boolean> {
    const { url, authorization, ask } = this.options;
    const silence = new AbortController();
    const timer = setTimeout(() => silence.abort(), SILENT_MS_MAX);
    try {
      const headers = { Accept: 'text/event-stream', ...(authorization !== undefined && { authorization }) };
      const signal = AbortSignal.any([silence.signal, this.ending.signal]);
      const answer = await ask(urlAt(url, '/state?others=false'), { headers, signal });
      if (answer.statusCode !== 200) {
        answer.destroy();
        return false;
      }
      return await this.take(answer, timer);
    } finally {
      clearTimeout(timer);
    }
  }

  private async take(answer: IncomingMessage, timer: NodeJS.Timeout): Promise<boolean> {
    const { node, changed } = this.options;
    const events: string[] = [];
    // Once the limit is exceeded, the next call of `parser.feed` throws.
    const parser = createParser({ maxBufferSize: EVENT_CHARACTERS_MAX, onEvent: ({ data }) => events.push(data) });
    let count = 0;
    for await (const chunk of answer.setEncoding('utf8')) {
      timer.refresh();
      parser.feed(chunk as string);
      for (const data of events.splice(0)) {
        const change = (JSON.parse(data) as StateEvent).nodes[node];
        // Another node has the address now.
        if (change === undefined) return false;
        changed(change);
        count += 1;
      }
    }
    return count > 0;
  }
}
