/**
 * The lab as a source of the console: what the page shows and does goes to the worker, where a cluster
 * runs in simulated time. `call` is for the lab's own controls.
 */
import { type AppendOutcome, type AppendRequest, type ClusterSource, Refusal } from '../model/source';
import type { ClusterView, Faults } from '../model/view';
import { randomId } from '../page/state/random-id';
import type { Act } from './cluster/acts';
import type { Call, FromWorker, LabCalls, LabStatus } from './play/calls';

/** The way to the worker. */
export interface LabPort {
  send(call: Call): void;
  /** Called once. */
  listen(listener: (message: FromWorker) => void): void;
}

interface Pending {
  readonly resolve: (value: never) => void;
  readonly reject: (refusal: Refusal) => void;
}

type Listener = Parameters<ClusterSource['subscribe']>[0];

export class LabSource implements ClusterSource {
  readonly kind = 'lab';
  /** What the controls show; it changes with every state. Null until the worker has spoken. */
  status: LabStatus | null = null;
  /** What is wrong with the link that was to be opened; null: nothing. */
  problem: string | null = null;
  private view: ClusterView | null = null;
  private readonly listeners = new Set<Listener>();
  private readonly pending = new Map<number, Pending>();
  private readonly appends = new Map<string, (outcome: AppendOutcome) => void>();
  private failure: Refusal | null = null;
  private calls = 0;

  constructor(private readonly port: LabPort) {
    port.listen((message) => this.hear(message));
  }

  /** Asks the worker. Rejects with a `Refusal`. */
  call<Name extends keyof LabCalls>(
    name: Name,
    ...args: Parameters<LabCalls[Name]>
  ): Promise<ReturnType<LabCalls[Name]>> {
    this.calls += 1;
    const call = this.calls;
    return new Promise((resolve, reject) => {
      this.pending.set(call, { resolve, reject });
      this.port.send({ call, name, args });
    });
  }

  /** Shows what a link to the lab names, and something new if the link is damaged. */
  async open(address: string): Promise<void> {
    this.problem = null;
    try {
      await this.call('open', address);
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      this.problem = error.message;
      await this.call('open', '');
    }
  }

  /** Tells the page that the worker has not started. */
  fail(message: string): void {
    this.failure = new Refusal(message, 'unreachable');
    for (const listener of this.listeners) listener(null, this.failure);
  }

  perform(act: Act): Promise<void> {
    return this.call('perform', act);
  }

  subscribe(listener: Listener): () => void {
    this.listeners.add(listener);
    if (this.view !== null || this.failure !== null) listener(this.view, this.failure);
    return () => this.listeners.delete(listener);
  }

  /** Nobody asks for a token here. */
  useToken(): void {
    return undefined;
  }

  /** The client that goes (`gone`) leaves the entry where it is. */
  async append(request: AppendRequest, gone: AbortSignal): Promise<AppendOutcome> {
    gone.throwIfAborted();
    const id = request.id ?? randomId();
    try {
      return await new Promise((resolve, reject) => {
        this.appends.set(id, resolve);
        gone.addEventListener('abort', () => reject(gone.reason as Error), { once: true });
        this.perform({ do: 'append', ...request, w: request.w ?? this.view?.defaultW ?? 'all', id }).catch(reject);
      });
    } finally {
      this.appends.delete(id);
      if (gone.aborted) await this.perform({ do: 'leave', id });
    }
  }

  entries(node: string, from: number, limit: number): ReturnType<ClusterSource['entries']> {
    return this.call('entries', node, from, limit);
  }

  history(seq: number): ReturnType<ClusterSource['history']> {
    return this.call('history', seq);
  }

  whatIf(lost: readonly string[]): ReturnType<ClusterSource['whatIf']> {
    return this.call('whatIf', lost);
  }

  setFaults(node: string, change: Partial<Faults>): Promise<void> {
    return this.perform({ do: 'faults', node, change });
  }

  stop(node: string): Promise<void> {
    return this.perform({ do: 'stop', node });
  }

  start(node: string): Promise<void> {
    return this.perform({ do: 'start', node });
  }

  setPaused(node: string, isPaused: boolean): Promise<void> {
    return this.perform({ do: isPaused ? 'freeze' : 'thaw', node });
  }

  private hear(message: FromWorker): void {
    switch (message.type) {
      case 'state':
        this.view = message.view;
        this.status = message.status;
        for (const listener of this.listeners) listener(message.view, null);
        return undefined;
      case 'ended':
        return this.appends.get(message.id)?.(message.outcome);
      case 'answer':
        this.pending.get(message.call)?.resolve(message.value as never);
        this.pending.delete(message.call);
        return undefined;
      case 'refusal':
        this.pending.get(message.call)?.reject(new Refusal(message.message));
        this.pending.delete(message.call);
    }
  }
}
