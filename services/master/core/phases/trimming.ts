/**
 * Decides how a leader trims the log: whether it may, when the trim point moves, when a request is
 * answered, and whether a member still needs the records.
 *
 * A trim takes effect when its record is committed. Full disks may keep the record from a majority, or this
 * master from writing the snapshot that a member needs first. So then the trim point moves first
 * (shared/protocol/log/trim-point.ts): the nodes drop what they hold, and have space for the rest of the log.
 * The request is still answered only after the commit.
 */
import { lastInputIn } from '#protocol/bookkeeping';
import type { Step, Trim, TrimLog } from '../events';
import type { Leadership, PendingTrim } from '../leadership/leadership';
import { refused } from '../refusals';
import type { MasterState } from '../state';

/** For how long a request waits for full disks to take its record, or for members to purge. */
const WAIT_MS = 20_000;

/** Every method adds its effects to `step.out`. */
export class Trimming {
  constructor(
    private readonly state: MasterState,
    private readonly leadership: Leadership,
  ) {}

  trim(event: TrimLog, step: Step): void {
    const { request, before, lastInput, purge = false, isUnrecorded = false } = event;
    const { log, hardState } = this.state;
    const answer = (trim: Trim): void => void step.out.push({ do: 'reply', to: 'trim', request, reply: trim });
    const obstacle = this.obstacleTo(event);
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
    this.record(event, step);
    this.leadership.trims.add({
      request,
      index: log.outline.lastIndex,
      first: before,
      isPurge: purge,
      since: step.now,
    });
    return undefined;
  }

  /** Has to be called after every event. */
  proceed(step: Step): void {
    const { trims } = this.leadership;
    if (trims.all.length === 0) return;
    const { log, hardState } = this.state;
    // A trim that somebody waits for takes effect at once.
    if (trims.all.some(({ index }) => index > hardState.current.commit && index <= log.durableCommitIndex))
      hardState.saveCommit(step);
    if (this.state.isOutOfSpace) {
      const first = log.outline.firstSeqAt(log.durableIndex);
      hardState.learnTrim({ first, lastInput: log.lastInputBelow(first) }, step);
    }
    trims.finish((pending) => this.outcomeOf(pending, step.now), step.out);
  }

  private obstacleTo(event: TrimLog): Trim | null {
    const { before, published } = event;
    const { settings, log } = this.state;
    const { firstSeq, commitSeq } = log;
    if (!settings.quorumAppend) return { outcome: 'without-quorum' };
    if (before === 1 || (before <= log.recordedFirstSeq && event.purge !== true))
      return { outcome: 'done', first: firstSeq };
    if (before > commitSeq + 1) return { outcome: 'not-committed', commit: commitSeq };
    if (published !== undefined && before > firstSeq && before - 1 > published)
      return { outcome: 'not-published', published: Math.max(published, firstSeq - 1) };
    const nodes = this.unableNodes(event);
    return nodes.length > 0 ? { outcome: 'not-known', nodes } : null;
  }

  /**
   * A node that does not know trims would refuse every record from the first one on, and one in memory
   * could never come back. So before the first trim record, every member must have said that it can follow.
   * A silent member does not block retention, a purge or the remedy for a full disk, as long as the record
   * cannot stop it: every member of a log of format 3 knows trims.
   */
  private unableNodes({ purge = false, isUnrecorded = false }: TrimLog): readonly string[] {
    const { log, membership, settings, self } = this.state;
    const { outline } = log;
    const isPressing = outline.format === 3 && (purge || this.state.fullNodes.length > 0);
    const isProven = isUnrecorded || isPressing || outline.firstSeqAt(outline.lastIndex) > 1;
    const unable = isProven ? membership.table.unableToTrim : membership.table.withoutTrims;
    return settings.inMemory ? [self.node, ...unable] : unable;
  }

  /** Appends a trim record unless the log has one that says as much. No bound of a trim ever falls. */
  private record(event: TrimLog, { out }: Step): void {
    const { before, purge: isPurge = false } = event;
    const { outline, commitSeq } = this.state.log;
    const { lastIndex } = outline;
    const [asked, purged] = [outline.firstSeqAt(lastIndex), outline.purgeAt(lastIndex)];
    if (before <= (isPurge ? purged : asked)) return;
    const first = Math.max(before, asked);
    const { idRetention = null } = this.state.settings;
    const forgotten = idRetention === null ? 1 : Math.min(first, commitSeq + 1 - idRetention);
    const idsFrom = Math.max(forgotten, outline.idsFromAt(lastIndex));
    const found = lastInputIn({ first: before, lastInput: event.lastInput }, first);
    const lastInput = Math.min(found, this.state.log.lastInputBelow(first));
    this.leadership.trim({ first, idsFrom, purge: isPurge ? before : purged, lastInput }, out);
  }

  /** Null: the request goes on waiting. */
  private outcomeOf({ first: before, isPurge, since }: PendingTrim, now: number): Trim | null {
    const { log, membership, self } = this.state;
    const { table } = membership;
    const isLate = now - since >= WAIT_MS;
    const first = log.firstSeq;
    if (before > (isPurge ? log.recordedPurgeSeq : log.recordedFirstSeq))
      return isLate && this.state.isOutOfSpace ? this.stillFull(now) : null;
    if (!isPurge) return { outcome: 'done', first };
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
   * Do all members that are up and follow this log hold the record? One whose log differs or whose disk
   * is full fetches nothing. After a start it is false until every node that is up was heard: one
   * may be in the middle of a fetch, or of a snapshot.
   */
  isHeldByFollowers(now: number, index: number): boolean {
    const { listening, membership } = this.state;
    const { table } = membership;
    if (!listening.isComplete(now)) return false;
    const holders = table.tracker.holdersOf(index);
    return table.followers.every((node) => holders.includes(node) || !table.agrees(node) || table.isFull(node));
  }
}
