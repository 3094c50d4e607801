/**
 * Handles a leader's requests to trim the log, which come from operators and from retention. It decides
 * whether a trim is allowed, when it takes effect and is answered, and whether a member still needs the
 * trimmed records.
 *
 * A trim normally appends a trim record, and takes effect when that record is committed. Full disks can
 * prevent that commit: the members may have no space for the record, or this master none for a snapshot that
 * a lagging member needs. The leader then announces the new first seq, the *trim point*, without waiting for
 * the commit (shared/protocol/log/trim-point.ts). The nodes delete the trimmed records, and so get space for
 * the rest of the log. The request is still answered only after the commit.
 *
 * Retention mostly sends *unrecorded* trims, which only move the trim point and are answered at once.
 */
import { lastInputIn } from '#protocol/bookkeeping';
import type { Step, Trim, TrimLog } from '../events';
import type { Leadership, PendingTrim } from '../leadership/leadership';
import { refused } from '../refusals';
import type { MasterState } from '../state';

/**
 * The timeout of a trim request whose record cannot be committed because disks are full, or whose purge some
 * node has not confirmed.
 */
const WAIT_MS = 20_000;

export class Trimming {
  constructor(
    private readonly state: MasterState,
    private readonly leadership: Leadership,
  ) {}

  /** Handles a request to trim the entries whose seq is below `before`. */
  trim(event: TrimLog, step: Step): void {
    const { request, before, lastInput, purge = false, isUnrecorded = false } = event;
    const { log, hardState } = this.state;
    const answer = (trim: Trim): void => void step.out.push({ do: 'reply', to: 'trim', request, reply: trim });
    const obstacle = this.obstacleTo(event);
    // A master that has been replaced could give these two answers from a stale log, so they wait for a read
    // round.
    if (obstacle?.outcome === 'not-committed' || obstacle?.outcome === 'not-published') {
      const result = { do: 'reply', to: 'trim', request, reply: obstacle } as const;
      return this.leadership.answerConfirmed({ result, since: step.now }, step.out);
    }
    if (obstacle !== null) return answer(obstacle);
    if (isUnrecorded) {
      hardState.learnTrim({ first: before, lastInput }, step);
      if (purge) log.drops.learnPurge(before);
      return answer({ outcome: 'done', first: Math.max(before, log.firstSeq) });
    }
    this.appendRecord(event, step);
    this.leadership.trims.add({
      request,
      index: log.outline.lastIndex,
      first: before,
      isPurge: purge,
      since: step.now,
    });
    return undefined;
  }

  /** Advances the pending trims, and answers those that have ended. It must be called after every event. */
  proceed(step: Step): void {
    const { trims } = this.leadership;
    if (trims.all.length === 0) return;
    const { log, hardState } = this.state;
    // A trim record takes effect when the saved commit index covers it. A client is waiting, so the index is
    // saved at once.
    if (trims.all.some(({ index }) => index > hardState.current.commit && index <= log.durableCommitIndex))
      hardState.saveCommit(step);
    if (this.state.isOutOfSpace) {
      // Full disks may prevent the commit. So the trim point moves as soon as the trim record is durable on
      // this node.
      const first = log.outline.firstSeqAt(log.durableIndex);
      hardState.learnTrim({ first, lastInput: log.lastInputBelow(first) }, step);
    }
    trims.finish((pending) => this.outcomeOf(pending, step.now), step.out);
  }

  /** Returns the answer if the trim is unnecessary or not allowed, and null if it can go ahead. */
  private obstacleTo(event: TrimLog): Trim | null {
    const { before, published } = event;
    const { settings, log } = this.state;
    const { firstSeq, commitSeq } = log;
    // With QUORUM_APPEND=false, two masters may lead and committed entries may be lost, so trims are
    // forbidden.
    if (!settings.quorumAppend) return { outcome: 'without-quorum' };
    // `recordedFirstSeq` counts only the trim records that have taken effect. `firstSeq` also follows the
    // trim point, so it may be higher. A purge goes ahead even for trimmed entries, whose bytes may still be
    // on the disks.
    if (before === 1 || (before <= log.recordedFirstSeq && event.purge !== true))
      return { outcome: 'done', first: firstSeq };
    if (before > commitSeq + 1) return { outcome: 'not-committed', commit: commitSeq };
    // `published` is the last seq known to be in the committed stream, and is undefined if there is no such
    // stream. Trimming later entries would leave a gap for the stream's readers.
    if (published !== undefined && before > firstSeq && before - 1 > published)
      return { outcome: 'not-published', published: Math.max(published, firstSeq - 1) };
    const nodes = this.unableNodes(event);
    return nodes.length > 0 ? { outcome: 'not-known', nodes } : null;
  }

  /**
   * Returns the nodes that prevent a trim, because they may be unable to follow a trimmed log.
   *
   * An in-memory node could never catch up after a restart. So before the first trim record, every member
   * must have said that it can follow.
   *
   * A member that has not said so yet is tolerated in three cases:
   *
   * - The trim is unrecorded, so it writes no record.
   * - The log already has a trim record, so another one does no new harm.
   * - The trim is a purge or the remedy for a full disk, and so cannot wait.
   */
  private unableNodes({ purge = false, isUnrecorded = false }: TrimLog): readonly string[] {
    const { log, membership, settings, self } = this.state;
    const { outline } = log;
    const isUrgent = purge || this.state.fullNodes.length > 0;
    const toleratesSilent = isUnrecorded || isUrgent || outline.firstSeqAt(outline.lastIndex) > 1;
    // `withoutTrims` is `unableToTrim` plus the members that have not said yet whether they can follow.
    const unable = toleratesSilent ? membership.table.unableToTrim : membership.table.withoutTrims;
    return settings.inMemory ? [self.node, ...unable] : unable;
  }

  /**
   * Appends a trim record, unless the log has one that covers the request. The bounds of a trim never move
   * backwards.
   */
  private appendRecord(event: TrimLog, { out }: Step): void {
    const { before, purge: isPurge = false } = event;
    const { outline, commitSeq } = this.state.log;
    const { lastIndex } = outline;
    const trimmed = outline.firstSeqAt(lastIndex);
    const purged = outline.purgeAt(lastIndex);
    if (before <= (isPurge ? purged : trimmed)) return;
    const first = Math.max(before, trimmed);
    const { idRetention = null } = this.state.settings;
    // The client-chosen ids of trimmed entries are kept, so that a retried append is still recognised. With
    // `idRetention`, the ids below `idsFrom` are forgotten: those of trimmed entries that are not among the
    // newest `idRetention` committed entries.
    const retainedIdsFrom = idRetention === null ? 1 : Math.min(first, commitSeq + 1 - idRetention);
    const idsFrom = Math.max(retainedIdsFrom, outline.idsFromAt(lastIndex));
    // `lastInput` is the last trimmed entry that a consumer may need. The trimmed entries after it are
    // consumers' positions and fences. The request and the earlier trims each give an upper bound for
    // `lastInput`, and the smaller one applies.
    const requestedLastInput = lastInputIn({ first: before, lastInput: event.lastInput }, first);
    const lastInput = Math.min(requestedLastInput, this.state.log.lastInputBelow(first));
    this.leadership.trim({ first, idsFrom, purge: isPurge ? before : purged, lastInput }, out);
  }

  /** Returns the answer to a pending trim, or null if the request has to keep waiting. */
  private outcomeOf({ first: before, isPurge, since }: PendingTrim, now: number): Trim | null {
    const { log, membership, self } = this.state;
    const { table } = membership;
    const isLate = now - since >= WAIT_MS;
    const first = log.firstSeq;
    // The trim record has not taken effect yet.
    if (before > (isPurge ? log.recordedPurgeSeq : log.recordedFirstSeq))
      return isLate && this.state.isOutOfSpace ? this.stillFull(now) : null;
    if (!isPurge) return { outcome: 'done', first };
    // A purge also waits for the nodes that have not yet removed the bytes. Once only dead members remain, or
    // the time is up, the answer names the remaining nodes.
    const members = membership.members.filter((node) => table.purgedSeqOf(node) < before);
    const nodes = log.drops.purgedSeq < before ? [self.node, ...members] : members;
    if (nodes.length === 0) return { outcome: 'done', first };
    const isAwaited = nodes.some((node) => node === self.node || table.isAlive(node));
    return isAwaited && !isLate ? null : { outcome: 'not-purged', first, nodes };
  }

  private stillFull(now: number): Trim {
    const detail =
      `The trim is not committed yet: it has freed too little on ${this.state.fullNodes.join(', ')}. ` +
      'Trim more, or enlarge the disk.';
    return refused('storage', detail, this.state.membership.situation(now));
  }

  /**
   * Returns whether all live followers hold the record at `index`, so that this master can delete it. Members
   * whose log differs or whose disk is full are ignored, because they fetch nothing.
   */
  isHeldByFollowers(now: number, index: number): boolean {
    const { listening, membership } = this.state;
    const { table } = membership;
    // After a start, a live node may not have been heard yet, and may be in the middle of a fetch or a
    // snapshot.
    if (!listening.isComplete(now)) return false;
    const holders = table.tracker.holdersOf(index);
    return table.followers.every((node) => holders.includes(node) || !table.agrees(node) || table.isFull(node));
  }
}
