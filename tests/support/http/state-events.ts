/** What a node tells those who watch it: the events of `GET /state`, put together. */
import type { NodeReport, StateEvent } from '#node/state/report';
import { eventually } from '../eventually';
import { followEvents } from './event-stream';

export class WatchedState {
  readonly events: StateEvent[] = [];
  /** By node id; null: it cannot be read. */
  readonly nodes: Record<string, NodeReport | null> = {};
  private readonly hangUp = new AbortController();
  /** Resolves when the node has ended the stream, or `end` was called. */
  readonly ended: Promise<unknown>;

  /** @param url of the node */
  constructor(url: string, query = '', headers: Readonly<Record<string, string>> = {}) {
    const take = ({ data }: { readonly data: string }) => this.take(JSON.parse(data) as StateEvent);
    const { signal } = this.hangUp;
    this.ended = followEvents({ url: `${url}/state${query}`, lastEventId: null, headers, signal, take });
  }

  /** Until what it says fits. */
  until(what: string, look: (nodes: WatchedState['nodes']) => void, withinMs?: number): Promise<void> {
    return eventually(what, () => look(this.nodes), withinMs === undefined ? {} : { withinMs });
  }

  async end(): Promise<void> {
    this.hangUp.abort();
    await this.ended;
  }

  private take(event: StateEvent): void {
    this.events.push(event);
    if (event.whole) for (const id of Object.keys(this.nodes)) delete this.nodes[id];
    for (const [id, change] of Object.entries(event.nodes))
      this.nodes[id] = change === null ? null : ({ ...this.nodes[id], ...change } as NodeReport);
  }
}
