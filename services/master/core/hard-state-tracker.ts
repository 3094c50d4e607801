/**
 * Tracks the hard state, which a master persists beside its log: the epoch, the vote, the log's identity, the
 * commit index and the trim point.
 */

import { checkVote, type HardState } from '#protocol/hard-state';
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

  /**
   * The identity of the log to which this node belongs. The hard state and the records may know of different
   * numbers of forces. Each force lengthens the identity, so the longer of the two is the newer. A blank node
   * has the identity that LOG_ID names, or null without that setting.
   */
  get identity(): Identity | null {
    return longerOf(this.current.identity, this.log.outline.identity) ?? this.logId;
  }

  /** Saves the change, together with the present commit index and trim point. */
  save(change: Partial<Pick<HardState, 'epoch' | 'reign' | 'votedFor' | 'identity'>>, { out }: Step): void {
    const { epoch, reign, votedFor, identity } = { ...this.current, identity: this.identity, ...change };
    checkVote(this.current, { epoch, reign, votedFor });
    const { durableCommitIndex: commit, trimPoint, outline } = this.log;
    const first = outline.firstSeqAt(commit);
    // The repair of a damaged store may lose trim records. A committed trim is therefore saved in the hard
    // state too, provided that the node's records belong to the identity that is being saved.
    if (outline.identity === identity) trimPoint.learn(identity, first, outline.lastInputBelow(first));
    // `log` is the log in which the epoch and the vote count. It can differ from `identity` on a blank node
    // that has voted for another node, but a master saves the same value in both.
    this.current = { epoch, reign, votedFor, log: identity, identity, commit, ...trimPoint.toSave };
    out.push({ do: 'saveHardState', hardState: this.current });
  }

  /** Saves the hard state if the commit index has advanced since the last save. */
  saveCommit(step: Step): void {
    // `save` also persists the log's identity. That is safe here: the committed records are durable, and so
    // are the records that define the identity.
    if (this.log.durableCommitIndex > this.current.commit) this.save({}, step);
  }

  /**
   * Records that the entries below `first` are trimmed, and saves the hard state if the trim point moves.
   * `lastInput` is the last trimmed seq that may have been input for a consumer.
   */
  learnTrim({ first, lastInput }: Pick<MessageOf<'vote'>, 'first' | 'lastInput'>, step: Step): void {
    if (this.log.trimPoint.learn(this.identity, first, lastInput)) this.save({}, step);
  }
}
