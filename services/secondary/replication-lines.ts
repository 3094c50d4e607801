/**
 * Writes the `replication.*` lines of a secondary's process log (LOG_REPLICATION=true). It derives them from
 * the arriving batches, and by comparing the core's state before and after each step.
 */
import type { StepObserver } from '#node/driver';
import { type ReplicationLog, type Seqs, seqsOf } from '#node/replication-log';
import type { WireMessage } from '#protocol/wire/messages';
import type { SecondaryEffect, SecondaryEvent } from './core/events';
import type { SecondaryView } from './core/view';
import type { FaultyDelivery } from './faults/injector';

type View = Pick<SecondaryView, 'applied' | 'outline' | 'counters' | 'bufferedRanges' | 'head' | 'matchesMaster'>;

const INJECTED = {
  delay: 'replication.delay-injected',
  loss: 'replication.loss-injected',
  duplicate: 'replication.duplicate-injected',
  reorder: 'replication.reorder-injected',
} as const;

export class SecondaryLines implements StepObserver<SecondaryEvent, SecondaryEffect> {
  /**
   * The state after the previous step: the last durable seq, the last appended seq, and the count of
   * duplicates.
   */
  private before: { readonly applied: number; readonly lastSeq: number; readonly duplicates: number };
  /** The first seq of the gap that was logged last, or 0 if none was. */
  private gapAt = 0;
  /**
   * The batches that the fault injector has marked to fail, and whose failure is not logged yet. The core
   * simulates such an error after the append and before the ack, so its line must follow
   * `replication.stored`.
   */
  private failing: Seqs[] = [];

  constructor(
    private readonly view: View,
    readonly log: ReplicationLog,
  ) {
    this.before = this.position;
  }

  /**
   * Logs the arrival of a batch, and returns a listener that logs the faults injected into it. Returns
   * undefined for a message without entries.
   */
  arrive(message: WireMessage, how: 'queued' | 'fetched' | 'redelivered'): FaultyDelivery['injected'] {
    const seqs = message.type === 'entries' ? seqsOf(message.records) : null;
    if (seqs === null) return undefined;
    this.log.write(
      how === 'redelivered' ? 'replication.redelivered' : 'replication.received',
      seqs,
      how === 'fetched' ? { fetched: true } : {},
    );
    return (fault, facts) =>
      fault === 'failure' ? void this.failing.push(seqs) : this.log.write(INJECTED[fault], seqs, facts);
  }

  observe(event: SecondaryEvent, effects: readonly SecondaryEffect[]): void {
    const { before, position: after } = this;
    this.before = after;
    const batch = 'message' in event && event.message.type === 'entries' ? seqsOf(event.message.records) : null;
    const hasCountedDuplicate = after.duplicates > before.duplicates;
    if (batch !== null && hasCountedDuplicate && batch.first <= before.lastSeq)
      this.log.write('replication.duplicate', { first: batch.first, seq: Math.min(batch.seq, before.lastSeq) });
    if (after.applied > before.applied)
      this.log.write('replication.stored', { first: before.applied + 1, seq: after.applied });
    this.noteFailures(after);
    const isFetching = effects.some((effect) => effect.do === 'send' && effect.message.type === 'fetch');
    const gap = batch !== null || isFetching ? this.gap(isFetching) : null;
    if (gap === null || gap.first === this.gapAt) return;
    this.gapAt = gap.first;
    this.log.write('replication.gap', gap);
  }

  /**
   * Logs the injected failure of each marked batch, unless the batch is appended and still waits for its
   * sync.
   */
  private noteFailures({ applied, lastSeq }: SecondaryLines['before']): void {
    if (this.failing.length === 0) return;
    const isBeingStored = ({ seq }: Seqs): boolean => applied < seq && seq <= lastSeq;
    for (const seqs of this.failing) if (!isBeingStored(seqs)) this.log.write('replication.failure-injected', seqs);
    this.failing = this.failing.filter(isBeingStored);
  }

  private get position(): SecondaryLines['before'] {
    const { applied, outline, counters } = this.view;
    return { applied, lastSeq: outline.lastSeq, duplicates: counters.duplicates };
  }

  /**
   * Returns the seqs that are missing after the end of the log. Returns null if there is no gap, or if the
   * log is not yet known to be a prefix of the master's (`matchesMaster`).
   *
   * A gap ends before the first record that has arrived out of order and is buffered. If nothing is buffered,
   * it ends at the master's announced head, but only once the node fetches: until then, the missing batch is
   * usually on its way.
   */
  private gap(isFetching: boolean): Seqs | null {
    const { outline, bufferedRanges, head, matchesMaster } = this.view;
    const first = outline.lastSeq + 1;
    const [firstBuffered] = bufferedRanges;
    const headIfFetching = isFetching ? head : 0;
    const seq = firstBuffered === undefined ? headIfFetching : firstBuffered.from - 1;
    return matchesMaster && seq >= first ? { first, seq } : null;
  }
}
