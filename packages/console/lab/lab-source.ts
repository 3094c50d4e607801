/**
 * Implements the console's `ClusterSource` for the lab, a cluster that runs in simulated time in a web
 * worker.
 *
 * This is the page's end of the protocol in play/calls.ts, and play/host.ts is the worker's end. The console
 * uses the methods of `ClusterSource`, as it does for a live cluster. The lab's own controls also use `call`
 * and `perform`.
 */
import {
  type AppendOutcome,
  type AppendProgress,
  type AppendRequest,
  type ClusterSource,
  Refusal,
} from '../model/source';
import type { ClusterView, Faults } from '../model/view';
import { randomId } from '../page/state/random-id';
import type { Act } from './cluster/acts';
import type { Call, FromWorker, LabCalls, LabStatus } from './play/calls';

/** The message channel to the worker. */
export interface LabPort {
  send(call: Call): void;
  /** Registers the only listener. `LabSource` calls this method once. */
  listen(listener: (message: FromWorker) => void): void;
}

interface Pending {
  readonly resolve: (value: never) => void;
  readonly reject: (refusal: Refusal) => void;
}

/** The listeners to an append. `onRevised` gets every outcome, including the first. */
type SentAppend = Pick<AppendProgress, 'onRevised' | 'onDiscarded'>;

const UNKNOWN = { status: 'unknown', seq: null, stored: 'unknown', elapsedMs: 0 } as const;

type Listener = Parameters<ClusterSource['subscribe']>[0];

export class LabSource implements ClusterSource {
  readonly kind = 'lab';
  readonly hasToken = false;
  /** The status in the worker's latest `state` message, or null before the first one. */
  status: LabStatus | null = null;
  /** The reason why the last link could not be opened, or null if it was opened. */
  problem: string | null = null;
  private view: ClusterView | null = null;
  private readonly listeners = new Set<Listener>();
  private readonly pending = new Map<number, Pending>();
  /** The appends of the present timeline, by the number of their call. */
  private readonly appends = new Map<number, SentAppend>();
  /** The reason why the worker could not start, or null if `fail` has not been called. */
  private failure: Refusal | null = null;
  private lastCallNumber = 0;

  constructor(private readonly port: LabPort) {
    port.listen((message) => this.receive(message));
  }

  /** Calls a method in the worker. Rejects with a `Refusal` if that method throws. */
  call<Name extends keyof LabCalls>(
    name: Name,
    ...args: Parameters<LabCalls[Name]>
  ): Promise<ReturnType<LabCalls[Name]>> {
    this.lastCallNumber += 1;
    const call = this.lastCallNumber;
    return new Promise((resolve, reject) => {
      this.pending.set(call, { resolve, reject });
      this.port.send({ call, name, args });
    });
  }

  /**
   * Opens the part of a link after `#lab`. If it is invalid, sets `problem` and opens the default cluster.
   */
  async open(address: string): Promise<void> {
    this.problem = null;
    // The worker would not discard the appends that it has refused to perform.
    for (const call of this.appends.keys()) this.discard(call);
    try {
      await this.call('open', address);
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      this.problem = error.message;
      await this.call('open', '');
    }
  }

  /** Tells the subscribers that the worker could not start. */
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

  now(): number {
    return this.view?.atMs ?? 0;
  }

  /** Does nothing, because the lab needs no access token. */
  useToken(): Promise<void> {
    return Promise.resolve();
  }

  /**
   * Appends an entry, and waits for the outcome. Aborting `signal` ends the wait, but does not remove the
   * entry.
   */
  async append(request: AppendRequest, signal: AbortSignal, progress?: AppendProgress): Promise<AppendOutcome> {
    signal.throwIfAborted();
    const id = request.id ?? randomId();
    const { promise, resolve, reject } = Promise.withResolvers<AppendOutcome>();
    // The first outcome settles the promise, and later ones revise it.
    let deliver: SentAppend['onRevised'] = (outcome) => {
      if (outcome !== null) resolve(outcome);
      deliver = (revised) => progress?.onRevised(revised);
    };
    const onDiscarded = (): void => {
      progress?.onDiscarded();
      resolve({ ...UNKNOWN, detail: 'The simulation was rewound to before this append.' });
    };
    // The outcome can arrive before the call's own answer, so the next call's number is registered first.
    this.appends.set(this.lastCallNumber + 1, { onRevised: (outcome) => deliver(outcome), onDiscarded });
    signal.addEventListener('abort', () => {
      reject(signal.reason);
      deliver({ ...UNKNOWN, detail: 'You stopped waiting.' });
      void this.perform({ do: 'leave', id });
    });
    this.perform({ do: 'append', ...request, w: request.w ?? this.view?.defaultW ?? 'all', id }).catch(reject);
    return promise;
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

  private receive(message: FromWorker): void {
    switch (message.type) {
      case 'state':
        this.view = message.view;
        this.status = message.status;
        for (const listener of this.listeners) listener(message.view, null);
        return undefined;
      case 'outcome':
        return this.appends.get(message.call)?.onRevised(message.outcome);
      case 'discarded':
        return this.discard(message.call);
      case 'answer':
        this.pending.get(message.call)?.resolve(message.value as never);
        this.pending.delete(message.call);
        return undefined;
      case 'refusal':
        this.pending.get(message.call)?.reject(new Refusal(message.message));
        this.pending.delete(message.call);
    }
  }

  private discard(call: number): void {
    this.appends.get(call)?.onDiscarded();
    this.appends.delete(call);
  }
}
