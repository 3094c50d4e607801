/**
 * Holds the state that the page's components share, and passes the user's actions to the cluster source (a
 * live cluster or the lab). Components read its signals and call its methods.
 *
 * The source may deliver cluster states at any rate. Only the newest state is applied, once per animation
 * frame, so these states cause at most one render per frame.
 */
import { type ReadonlySignal, signal } from '@preact/signals';
import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import { type ClusterSource, Refusal } from '#console/model/source';
import type { ClusterView, SeqRange } from '#console/model/view';
import { addSample, type Sample } from './samples';
import { savedSamples, saveSamples } from './saved-samples';
import { SentAppends } from './sent-appends';

const NOTICES_MAX = 3;

/** An entry on one node's *lane*, the row that shows the node's log in the panel "Entries". */
export interface Cell {
  readonly node: string;
  readonly seq: number;
}

export class ConsoleState {
  private readonly latestView = signal<ClusterView | null>(null);
  private readonly latestSamples = signal<readonly Sample[]>([]);
  private readonly connection = signal<Refusal | 'connected' | 'connecting'>('connecting');
  private session = new AbortController();

  readonly appends: SentAppends;
  /** The messages with which the user's actions were refused, newest last. The next action clears them. */
  readonly notices = signal<readonly string[]>([]);
  /** The reason that the token dialog shows, or null while the dialog is closed. */
  readonly tokenQuestion = signal<string | null>(null);
  /** The write concern that the user chose in the append form, or null if the user has not chosen one. */
  readonly chosenW = signal<string | null>(null);
  /** The entry that is selected in the lanes, or null if none is. */
  readonly cell = signal<Cell | null>(null);
  /**
   * A request to bring these entries into view in the lanes. The lanes reset it to null once they have moved.
   */
  readonly shown = signal<SeqRange | null>(null);

  constructor(readonly source: ClusterSource) {
    this.appends = new SentAppends(source, (reason) => {
      this.tokenQuestion.value = reason;
    });
  }

  /**
   * The latest state of the cluster, or null before the first one. It is kept while there is no connection,
   * but not if the user may no longer see it.
   */
  get view(): ReadonlySignal<ClusterView | null> {
    return this.latestView;
  }

  /** The samples of past cluster states that the charts show. Those of a live cluster survive a reload. */
  get samples(): ReadonlySignal<readonly Sample[]> {
    return this.latestSamples;
  }

  /** The state of the connection to the source. A `Refusal` says why there is no connection. */
  get link(): ReadonlySignal<Refusal | 'connected' | 'connecting'> {
    return this.connection;
  }

  /** Aborts at the next sign-out. */
  get signedOut(): AbortSignal {
    return this.session.signal;
  }

  /** Whether the source is disconnected, so that `view` may be stale. */
  get isOutdated(): boolean {
    return this.connection.value !== 'connected';
  }

  /** Subscribes to the source, and returns the function that unsubscribes. */
  follow(): () => void {
    let next: { readonly view: ClusterView | null; readonly refusal: Refusal | null } | null = null;
    let frame = 0;
    const applyLatest = () => {
      const latest = next;
      next = null;
      if (latest !== null) this.applyState(latest.view, latest.refusal);
    };
    const unsubscribe = this.source.subscribe((view, refusal) => {
      if (next === null) frame = requestAnimationFrame(applyLatest);
      next = { view, refusal };
    });
    const save = () => {
      const view = this.latestView.value;
      if (view !== null && this.source.kind === 'live') saveSamples(view, this.latestSamples.value);
    };
    document.addEventListener('visibilitychange', save);
    return () => {
      document.removeEventListener('visibilitychange', save);
      cancelAnimationFrame(frame);
      unsubscribe();
    };
  }

  private applyState(view: ClusterView | null, refusal: Refusal | null): void {
    const before = this.connection.value;
    this.connection.value = view !== null ? 'connected' : (refusal ?? 'connecting');
    // The source reports a refusal for each of its retries. Only the first one opens the token dialog, which
    // would otherwise reopen after the user has closed it.
    const wasAsked = before instanceof Refusal && before.kind === 'token';
    if (refusal?.kind === 'token') {
      this.latestView.value = null;
      if (!wasAsked) this.tokenQuestion.value = refusal.message;
    }
    if (view === null) return;
    if (wasAsked) this.tokenQuestion.value = null;
    this.appends.observe(view);
    if (this.latestView.value === null && this.source.kind === 'live') this.latestSamples.value = savedSamples(view);
    this.latestView.value = view;
    this.latestSamples.value = addSample(this.latestSamples.value, view);
  }

  /** Rejects with a `Refusal` if the node does not accept the token. The former token then stays in use. */
  async signIn(token: string): Promise<void> {
    await this.source.useToken(token);
    this.tokenQuestion.value = null;
    this.connection.value = 'connecting';
  }

  /** Forgets the token, and all that the page has shown or sent with it. */
  async signOut(): Promise<void> {
    this.appends.clear();
    this.session.abort();
    this.session = new AbortController();
    await this.source.useToken(null);
    this.latestView.value = null;
    this.connection.value = 'connecting';
  }

  /**
   * Runs an action of the user, and resolves with whether it succeeded. A refusal is shown as a notice, or
   * opens the token dialog if the node wants a token.
   */
  async act(action: (source: ClusterSource) => Promise<void>): Promise<boolean> {
    this.notices.value = [];
    try {
      await action(this.source);
      return true;
    } catch (error) {
      const refusal = asRefusal(error);
      if (refusal.kind === 'token') this.tokenQuestion.value = refusal.message;
      else this.notify(refusal.message);
      return false;
    }
  }

  notify(notice: string): void {
    this.dismiss(notice);
    this.notices.value = [...this.notices.value.slice(1 - NOTICES_MAX), notice];
  }

  dismiss(notice: string): void {
    this.notices.value = this.notices.value.filter((each) => each !== notice);
  }
}

/** Returns the error if it is a `Refusal`. Any other error is a bug in the page, and is rethrown. */
function asRefusal(error: unknown): Refusal {
  if (error instanceof Refusal) return error;
  throw error;
}

export const ConsoleContext = createContext<ConsoleState | null>(null);

/** Returns the state of the console that contains the calling component. */
export function useConsole(): ConsoleState {
  const state = useContext(ConsoleContext);
  if (state === null) throw new Error('this component is not in a console');
  return state;
}
