/** Sends the page's appends, and keeps the list of them and the text of the append form. */
import { type ReadonlySignal, signal } from '@preact/signals';
import { type AppendOutcome, type AppendRequest, type ClusterSource, Refusal } from '#console/model/source';
import type { ClusterView } from '#console/model/view';
import { Holders } from './holders';
import { randomId } from './random-id';
import { type Draft, mayBeInLog, overallOutcome, returnsToForm, type SentAppend } from './sent-append';

/** The number of recent appends that are listed. Older appends are also kept while they are in flight. */
const SENT_MAX = 50;

/**
 * The empty form's fields that belong to a single append. An id or a condition that stayed in the form would
 * make the next append fail.
 */
const BLANK: Draft = { message: '', id: '', expectedVersion: '', expectedSeq: '' };

/** Returns whether the master takes one request for a retry of the other. */
function isSameEntry(a: AppendRequest, b: AppendRequest): boolean {
  return a.id === b.id && a.message === b.message && a.stream === b.stream && a.type === b.type;
}

export class SentAppends {
  /** The texts of the append form by field name. They outlive the form, which only the overview has. */
  readonly draft = signal<Draft>(BLANK);
  private readonly appends = signal<readonly SentAppend[]>([]);
  private readonly cancels = new WeakMap<SentAppend['request'], AbortController>();
  private readonly holders = new WeakMap<SentAppend['request'], Holders>();
  private view: ClusterView | null = null;

  /** @param onTokenRefused called with the reason if the node wants another token */
  constructor(
    private readonly source: Pick<ClusterSource, 'append' | 'entries' | 'now'>,
    private readonly onTokenRefused: (reason: string) => void,
  ) {}

  /** The appends that this page has sent, newest first. */
  get list(): ReadonlySignal<readonly SentAppend[]> {
    return this.appends;
  }

  /** Whether the form has no text of a single append. */
  get isBlank(): boolean {
    return this.hasTexts(BLANK);
  }

  edit(field: string, text: string): void {
    this.draft.value = { ...this.draft.value, [field]: text };
  }

  /** Sends the form's append. The fields of a single append are cleared, unless it is refused. */
  submit(request: AppendRequest): Promise<void> {
    const typed = Object.fromEntries(Object.keys(BLANK).map((field) => [field, this.draft.value[field] ?? '']));
    this.replaceTexts({ from: typed, to: BLANK });
    return this.sendOrReturn({ ...request, id: request.id ?? randomId() }, typed);
  }

  /** Sends a finished append again, with the same id. */
  repeat({ request, typed, outcome }: SentAppend): Promise<void> {
    // Submitting the returned message as well would store it a second time, under a new id.
    if (returnsToForm(outcome)) this.replaceTexts({ from: typed, to: BLANK });
    return this.sendOrReturn({ ...request }, typed);
  }

  /** Returns the texts of a refused append to the form, unless the user has begun another. */
  restore({ typed }: Pick<SentAppend, 'typed'>): void {
    this.replaceTexts({ from: BLANK, to: typed });
  }

  /** Returns the duration of an append, or the time for which it has waited so far. */
  elapsedMs({ outcome, sourceMs }: SentAppend): number {
    return outcome?.elapsedMs ?? Math.max(0, this.now() - sourceMs);
  }

  /** Stops waiting for an append in flight, whose outcome becomes `unknown`. */
  stopWaiting({ request }: SentAppend): void {
    this.cancels.get(request)?.abort();
  }

  /**
   * Follows the holders of each entry, and remembers which appends the master lists as waiting, because it
   * has then stored them.
   */
  observe(view: ClusterView): void {
    this.view = view;
    for (const sent of this.appends.value) {
      const receipt = sent.outcome === null ? view.waiting.find(({ id }) => id === sent.request.id) : undefined;
      if (receipt !== undefined && receipt.acks.length !== sent.receipt?.acks.length) this.update(sent, { receipt });
      void this.holders.get(sent.request)?.observe(view);
    }
  }

  /** Forgets all appends and the form's texts. */
  clear(): void {
    for (const sent of this.appends.value) this.stopWaiting(sent);
    this.appends.value = [];
    this.draft.value = BLANK;
  }

  /** Sends an attempt. The texts of a refused one return to the form, unless the user has begun another. */
  private async sendOrReturn(request: SentAppend['request'], typed: Draft): Promise<void> {
    if (returnsToForm(await this.send(request, typed))) this.restore({ typed });
  }

  /** Changes the form only if it has exactly the texts `from`, so that no typed text is lost. */
  private replaceTexts({ from, to }: Readonly<Record<'from' | 'to', Draft>>): void {
    if (this.hasTexts(from)) this.draft.value = { ...this.draft.value, ...to };
  }

  private hasTexts(texts: Draft): boolean {
    return Object.entries(texts).every(([field, text]) => this.draft.value[field] === text);
  }

  /**
   * Sends an attempt, whose row replaces those of the failed attempts before it. Resolves with the append's
   * outcome, or with null if the append has left the list meanwhile.
   */
  private async send(request: SentAppend['request'], typed: Draft): Promise<AppendOutcome | null> {
    const earlier = this.appends.value.filter((each) => isSameEntry(each.request, request));
    for (const each of earlier) if (each.outcome !== null && each.outcome.status !== 'acknowledged') this.remove(each);
    const mayBeStored = earlier.some(mayBeInLog);
    const sent: SentAppend = {
      request,
      typed,
      sentAt: performance.now(),
      sourceMs: this.now(),
      mayBeStored,
      receipt: null,
      outcome: null,
      holders: [],
    };
    const controller = new AbortController();
    this.cancels.set(request, controller);
    this.appends.value = [sent, ...this.appends.value].filter(({ outcome }, at) => outcome === null || at < SENT_MAX);
    return this.settle(sent, await this.attempt(sent, controller.signal));
  }

  /**
   * Records the outcome of the last attempt, or with null that it waits again. Returns what the row shows.
   */
  private settle({ request }: SentAppend, last: AppendOutcome | null): AppendOutcome | null {
    const current = this.appends.value.find((each) => each.request === request);
    if (current === undefined) return null;
    const outcome = last && overallOutcome(current, last);
    this.update(current, outcome === null ? { outcome, receipt: null } : { outcome });
    this.followHolders(current, outcome);
    return outcome;
  }

  /**
   * Starts with the holders that the outcome or the receipt names, and forgets those of any former outcome.
   */
  private followHolders(sent: SentAppend, outcome: AppendOutcome | null): void {
    const { request } = sent;
    const acks = outcome?.status === 'acknowledged' ? outcome.acks : ((outcome && sent.receipt?.acks) ?? []);
    this.holders.delete(request);
    this.update(sent, { holders: acks });
    if (outcome === null || outcome.seq === null) return;
    const onChange = (holders: readonly string[]): void => {
      if (this.holders.get(request) === followed) this.update(sent, { holders });
    };
    const followed = new Holders({ source: this.source, seq: outcome.seq, id: request.id, acks, onChange });
    this.holders.set(request, followed);
    // A paused lab sends no further view.
    if (this.view !== null) void followed.observe(this.view);
  }

  private async attempt(sent: SentAppend, signal: AbortSignal): Promise<AppendOutcome> {
    try {
      return await this.source.append(sent.request, signal, {
        onReceipt: (receipt) => this.update(sent, { receipt }),
        onRevised: (outcome) => this.settle(sent, outcome),
        onDiscarded: () => this.remove(sent),
      });
    } catch (error) {
      const failed = { seq: null, stored: 'unknown', elapsedMs: this.elapsedMs(sent) } as const;
      if (signal.aborted) return { ...failed, status: 'unknown', detail: 'You stopped waiting.' };
      if (!(error instanceof Refusal)) throw error;
      if (error.kind === 'token') this.onTokenRefused(error.message);
      if (error.kind === 'unreachable') return { ...failed, status: 'unknown', detail: error.message };
      return { ...failed, status: 'refused', detail: error.message, appended: false };
    }
  }

  private now(): number {
    return this.source.now?.() ?? performance.now();
  }

  private update({ request }: SentAppend, known: Partial<SentAppend>): void {
    this.appends.value = this.appends.value.map((each) => (each.request === request ? { ...each, ...known } : each));
  }

  private remove({ request }: SentAppend): void {
    this.appends.value = this.appends.value.filter((each) => each.request !== request);
  }
}
