/**
 * Implements `ClusterSource` for a live cluster. The state arrives as a stream of events (state-link.ts), and
 * the user's actions are sent as requests to the public HTTP API.
 */

import type { NodeAction } from '#process/launcher-api';
import type { LogReader } from '../model/log-reader';
import {
  type AppendOutcome,
  type AppendProgress,
  type AppendRequest,
  type Biography,
  type ClusterSource,
  type Entry,
  Refusal,
  type WhatIf,
} from '../model/source';
import type { ClusterView, Faults } from '../model/view';
import { Appender } from './appender';
import { clusterView } from './cluster-view';
import { HttpReader } from './http-reader';
import type { KnownState } from './known-state';
import { detailOf, NodeRequests } from './node-requests';
import { LiveOperator } from './operator';
import { StateLink } from './state-link';
import type { StateUpdate } from './state-stream';
import { TOKEN_KEY } from './tab-token';

/**
 * The view holds ages, such as the time since a node was last heard from. It is rebuilt at this interval, so
 * that the ages grow even while no event arrives.
 */
const AGING_MS = 1_000;

type Listener = Parameters<ClusterSource['subscribe']>[0];

export interface LiveSourceOptions {
  /** The URL of the page's folder. It ends with a slash. */
  readonly baseUrl: string;
  /**
   * Returns a port to the SharedWorker, or null if there is none. Calls `failed` if the worker does not
   * start.
   */
  readonly connect: (failed: () => void) => MessagePort | null;
  /** The storage that keeps this tab's access token. */
  readonly tokens: Pick<Storage, 'getItem' | 'setItem' | 'removeItem'>;
}

/** A frozen node keeps its connections open, so the check of a token needs a timeout. */
const SIGN_IN_MS_MAX = 10_000;

export class LiveSource implements ClusterSource {
  readonly kind = 'live';
  private readonly listeners = new Set<Listener>();
  private readonly requests: NodeRequests;
  private readonly appender: Appender;
  private readonly link: StateLink;
  readonly operator: LiveOperator;
  /**
   * The latest state, or null while the tab is hidden or has no connection. The view is not rebuilt then,
   * because its ages would grow although the nodes may be well.
   */
  private state: KnownState | null = null;
  private view: ClusterView | null = null;
  private refusal: Refusal | null = null;
  private aging: ReturnType<typeof setInterval> | null = null;

  constructor(private readonly options: LiveSourceOptions) {
    const { baseUrl, connect, tokens } = options;
    this.requests = new NodeRequests(baseUrl);
    this.requests.token = tokens.getItem(TOKEN_KEY);
    this.appender = new Appender(this.requests, () => this.view?.master ?? null);
    this.operator = new LiveOperator(this.requests, () => this.view?.master ?? null);
    const onHidden = () => {
      this.state = null;
    };
    this.link = new StateLink({ baseUrl, connect, onUpdate: (update) => this.take(update), onHidden });
  }

  subscribe(listener: Listener): () => void {
    this.listeners.add(listener);
    if (this.listeners.size === 1) {
      this.link.open(this.requests.token);
      this.aging = setInterval(() => this.show(), AGING_MS);
    }
    if (this.view !== null || this.refusal !== null) listener(this.view, this.refusal);
    return () => {
      if (!this.listeners.delete(listener) || this.listeners.size > 0) return;
      this.link.close();
      if (this.aging !== null) clearInterval(this.aging);
    };
  }

  get hasToken(): boolean {
    return this.requests.token !== null;
  }

  async useToken(token: string | null): Promise<void> {
    if (token === null) this.options.tokens.removeItem(TOKEN_KEY);
    else {
      await this.check(token);
      this.options.tokens.setItem(TOKEN_KEY, token);
    }
    this.requests.token = token;
    this.state = null;
    if (this.listeners.size > 0) this.link.open(token);
  }

  /** Rejects unless the token may read the cluster's state, without which the page shows nothing. */
  private async check(token: string): Promise<void> {
    const signal = AbortSignal.timeout(SIGN_IN_MS_MAX);
    await this.requests.askOrThrow({ node: null, path: '/state', token, signal }).catch((error: unknown) => {
      throw signal.aborted ? new Refusal('The node does not answer.', 'unreachable') : error;
    });
  }

  append(request: AppendRequest, signal: AbortSignal, progress: AppendProgress): Promise<AppendOutcome> {
    return this.appender.append(request, { signal, onReceipt: progress.onReceipt });
  }

  async entries(node: string, from: number, limit: number): Promise<readonly Entry[]> {
    // A node that holds another log serves its entries only if the request names that log.
    const foreignLog = this.view?.nodes.find(({ id }) => id === node)?.foreignLog ?? null;
    const log = foreignLog === null ? '' : `&log=${encodeURIComponent(foreignLog)}`;
    const path = `/messages?from=${from}&limit=${limit}${log}`;
    const answer = await this.requests.ask({ node, path });
    // The start of the range was trimmed, so only its retained part is read.
    if (answer.status === 410) {
      const { first = from + limit } = answer.body as { readonly first?: number };
      return first < from + limit ? this.entries(node, first, from + limit - first) : [];
    }
    if (!answer.isOk) throw new Refusal(detailOf(answer));
    const entries = answer.body as readonly (Omit<Entry, 'ts'> & { ts: string })[];
    return entries.map(({ ts, ...entry }) => ({ ...entry, ts: Date.parse(ts) }));
  }

  reader(node: string, signal: AbortSignal): LogReader {
    return new HttpReader(this.requests, node, signal);
  }

  async history(seq: number): Promise<Biography | null> {
    const answer = await this.requests.ask({ node: this.master, path: `/messages/${seq}/history` });
    if (answer.isOk) return answer.body as Biography;
    if (answer.status === 404) return null;
    throw new Refusal(detailOf(answer));
  }

  async whatIf(lost: readonly string[]): Promise<WhatIf> {
    const path = `/members/what-if?lose=${lost.map(encodeURIComponent).join(',')}`;
    return (await this.requests.askOrThrow({ node: this.master, path })) as WhatIf;
  }

  async setFaults(node: string, change: Partial<Faults>): Promise<void> {
    await this.requests.askOrThrow({ node, path: '/faults', method: 'PUT', body: change });
  }

  async stop(node: string): Promise<void> {
    await this.askLauncher(node, 'stop');
  }

  async start(node: string): Promise<void> {
    await this.askLauncher(node, 'start');
  }

  async setPaused(node: string, isPaused: boolean): Promise<void> {
    await this.askLauncher(node, isPaused ? 'pause' : 'resume');
  }

  /** Sends the action to the node that serves the page, which passes it to its launcher. */
  private async askLauncher(node: string, action: NodeAction): Promise<void> {
    const path = `/nodes/${encodeURIComponent(node)}/${action}`;
    await this.requests.askOrThrow({ node: null, path, method: 'POST', body: {} });
  }

  private get master(): string {
    const master = this.view?.master ?? null;
    if (master === null) throw new Refusal('No node leads the log at the moment, and only the master knows this.');
    return master;
  }

  private take({ state, refusal }: StateUpdate): void {
    this.state = state;
    // `self` is the id of the node that serves the page. It is kept while there is no state.
    this.requests.self = state?.from ?? this.requests.self;
    this.refusal = refusal === null ? null : new Refusal(refusal.message, refusal.kind);
    if (state === null) this.notify(null);
    else this.show();
  }

  private show(): void {
    if (this.state !== null) this.notify(clusterView(this.state, Date.now()));
  }

  private notify(view: ClusterView | null): void {
    this.view = view;
    for (const listener of this.listeners) listener(view, this.refusal);
  }
}
