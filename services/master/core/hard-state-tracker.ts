/**
 * Tracks the hard state, which a master persists beside its log: the epoch, the vote, the log's identity, the
 * commit index and the trim point.
 */

import type { HardState } from '#protocol/hard-state';
import { type Identity, longerOf } from '#protocol/identity';
import type { ReplicaLog } from '#protocol/log/replica-log';
import type { MessageOf } from '#protocol/wire/messages';
import type { Step } from './events';

/**
 * `current` changes as soon as a save begins. The change is durable only once the `hardStateSaved` event
 * reports it.
 */
export class HardStateTracker {
  /** @param logId the log id in the settings (LOG_ID), or null if any log is allowed */
  constructor(
    private readonly log: ReplicaLog,
    private readonly logId: Identity | null,
    public current: HardState,
  ) {}

  /** The longest known identity of this node's log, or null if the node is blank. */
  get identity(): Identity | null {
    return longerOf(this.current.identity, this.log.outline.identity) ?? this.logId;
  }

  /** Saves the change, together with the present commit index and trim point. */
  save(change: Partial<Pick<HardState, 'epoch' | 'reign' | 'votedFor' | 'identity'>>, { out }: Step): void {
    const { epoch, reign, votedFor, identity } = { ...this.current, identity: this.identity, ...change };
    const { durableCommitIndex: commit, trimPoint, outline } = this.log;
    const first = outline.firstSeqAt(commit);
    // The repair of a damaged store may lose trim records. A committed trim is therefore saved in the hard
    // state too, provided that the node's records belong to the identity that is being saved.
    if (outline.identity === identity) trimPoint.learn(identity, first, outline.lastInputBelow(first));
    this.current = { epoch, reign, votedFor, log: identity, identity, commit, ...trimPoint.toSave };
    out.push({ do: 'saveHardState', hardState: this.current });
  }

  /** Saves the hard state if the commit index has advanced since the last save. */
  saveCommit(step: Step): void {
    // `save` also persists the log's identity. That is safe here: the committed records are durable, and so
    // are the records that define the identity.
    if (this.log.durableCommitIndex > this.current.commit) this.save({}, step);
  }

  /** Records that the entries below `first` are trimmed, and saves the hard state if the trim point moves. */
  learnTrim({ first, lastInput }: Pick<MessageOf<'vote'>, 'first' | 'lastInput'>, step: Step): void {
    if (this.log.trimPoint.learn(this.identity, first, lastInput)) this.save({}, step);
  }
}
