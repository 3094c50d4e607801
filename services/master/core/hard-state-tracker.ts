/** Keeps what a master stores beside its log: epoch, vote, log identity, commit and trim point. */

import type { HardState } from '#protocol/hard-state';
import { type Identity, longerOf } from '#protocol/identity';
import type { ReplicaLog } from '#protocol/log/replica-log';
import type { MessageOf } from '#protocol/wire/messages';
import type { Step } from './events';

/** Raft's HardState. A change is durable once `hardStateSaved` reports it. */
export class HardStateTracker {
  /** @param logId the log that the settings name; null: any */
  constructor(
    private readonly log: ReplicaLog,
    private readonly logId: Identity | null,
    public current: HardState,
  ) {}

  /** The longest known identity of this node's log; null: it is blank. */
  get identity(): Identity | null {
    return longerOf(this.current.identity, this.log.outline.identity) ?? this.logId;
  }

  /** Saves the change, together with the present commit index and trim point. */
  save(change: Partial<Pick<HardState, 'epoch' | 'reign' | 'votedFor' | 'identity'>>, { out }: Step): void {
    const { epoch, reign, votedFor, identity } = { ...this.current, identity: this.identity, ...change };
    const { durableCommitIndex: commit, trimPoint, outline } = this.log;
    const first = outline.firstSeqAt(commit);
    // Its own trims too: the repair of a damaged store may lose their records.
    if (outline.identity === identity) trimPoint.learn(identity, first, outline.lastInputBelow(first));
    this.current = { epoch, reign, votedFor, log: identity, identity, commit, ...trimPoint.toSave };
    out.push({ do: 'saveHardState', hardState: this.current });
  }

  saveCommit(step: Step): void {
    // The committed records are durable, and with them those that say which log this is.
    if (this.log.durableCommitIndex > this.current.commit) this.save({}, step);
  }

  /** The entries below `first` are trimmed: saves the trim point, if that moves it. */
  learnTrim({ first, lastInput }: Pick<MessageOf<'vote'>, 'first' | 'lastInput'>, step: Step): void {
    if (this.log.trimPoint.learn(this.identity, first, lastInput)) this.save({}, step);
  }
}
