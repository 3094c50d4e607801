/**
 * Writes the master's `replication.*` log lines (LOG_REPLICATION=true). It derives them by observing the
 * steps of the core, which knows nothing about them.
 */
import type { StepObserver } from '#node/driver';
import { type ReplicationLog, seqsOf } from '#node/replication-log';
import type { AppendAnswer, MasterEffect, MasterEvent } from '../core/events';
import type { MasterView } from '../core/view';

export class MasterLines implements StepObserver<MasterEvent, MasterEffect> {
  /** The seq of the last written entry after the previous step. */
  private head: number;
  /** The seq up to which each member held the log at its previous message. */
  private readonly acked = new Map<string, number>();

  constructor(
    private readonly view: Pick<MasterView, 'head' | 'logHead' | 'leadership' | 'ackedBy'>,
    readonly log: ReplicationLog,
  ) {
    this.head = view.head;
  }

  observe(event: MasterEvent, effects: readonly MasterEffect[]): void {
    const { logHead, leadership } = this.view;
    const head = logHead ?? this.view.head;
    // A candidate's head also advances, but through fetches and not through appends.
    if (head > this.head && leadership !== null)
      this.log.write('replication.appended', { first: this.head + 1, seq: head });
    this.head = head;
    // A message that names its sender's store, such as an ack or a heartbeat, may report a new position.
    if (event.type === 'wire' && 'store' in event.message) this.noteAcked(event.message.node);
    for (const effect of effects) {
      const published = effect.do === 'publish' ? seqsOf(effect.publish.records) : null;
      if (published !== null) this.log.write('replication.published', published);
      if (effect.do === 'answer') this.noteAnswer(effect.answer);
    }
  }

  private noteAcked(peer: string): void {
    const before = this.acked.get(peer) ?? 0;
    const seq = this.view.ackedBy(peer);
    if (seq > before) this.log.write('replication.acknowledged', { first: before + 1, seq }, { peer });
    if (seq === 0) this.acked.delete(peer);
    else this.acked.set(peer, seq);
  }

  private noteAnswer(answer: AppendAnswer): void {
    const failure =
      answer.outcome === 'acknowledged' ? {} : { outcome: 'problem' in answer ? answer.problem : answer.outcome };
    if (!('acks' in answer)) return this.log.write('replication.answered', null, failure);
    const { w, acks, repeated } = answer;
    this.log.write('replication.answered', answer, { w, acks, ...failure, ...(repeated && { repeated }) });
  }
}
