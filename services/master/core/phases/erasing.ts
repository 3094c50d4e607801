/**
 * Handles a leader's requests to erase entries (shared/protocol/erasure.ts). It decides whether an erasure is
 * allowed, appends its record, and says which nodes have not finished it.
 *
 * The request is answered once the record is committed. The stores then apply the record in the background,
 * and the members report their progress with their heartbeats (members/erasure-reports.ts).
 */
import type { ErasureReport } from '#protocol/wire/messages';
import type { Erase, EraseLog, EraseObstacle, ErasureProgress, Step, UnfinishedNode } from '../events';
import type { Leadership, PendingErasure } from '../leadership/leadership';
import { type Refused, refused, withoutSpace, withoutVoters } from '../refusals';
import type { MasterState } from '../state';

/**
 * The timeout of a request whose record cannot be committed, because disks are full or voters are missing.
 */
const WAIT_MS = 20_000;

export class Erasing {
  constructor(
    private readonly state: MasterState,
    private readonly leadership: Leadership,
  ) {}

  erase({ request, control }: EraseLog, { now, out }: Step): void {
    const { commitSeq: commit } = this.state.log;
    // An entry above the commit could be replaced by another one, which nobody has selected.
    const reply =
      this.obstacle(now) ?? (control.upTo > commit ? ({ outcome: 'not-committed', commit } as const) : null);
    if (reply !== null) out.push({ do: 'reply', to: 'erase', request, reply });
    else this.leadership.erasures.add({ request, index: this.leadership.erase(control, out), since: now });
  }

  /** Returns what forbids any erasure now, or null if nothing does. */
  obstacle(now: number): EraseObstacle | Refused | null {
    const { settings, membership } = this.state;
    const { members, table } = membership;
    // With QUORUM_APPEND=false, a committed erase record may be lost after some nodes have applied it.
    if (!settings.quorumAppend) return { outcome: 'without-quorum' };
    // The checksums start again at the erase record, so a log that differs would seem to agree.
    const differing = members.filter((node) => table.stateOf(now, node).differsAt !== null);
    if (differing.length > 0) return { outcome: 'differs', nodes: differing };
    const unable = members.filter((node) => table.erasures.canErase(node) === false);
    if (unable.length > 0) return { outcome: 'unable', nodes: unable };
    if (!membership.hasMajority) return withoutVoters(membership.voters, membership.situation(now));
    // An absent member does not hold the erasure up, but one that may be running is heard first.
    const mayBeUp = (node: string): boolean => table.isAlive(node) || table.stateOf(now, node).status === 'Unknown';
    const unheard = members.filter((node) => table.erasures.canErase(node) === null && mayBeUp(node));
    if (unheard.length === 0) return null;
    const detail = `This master has not heard yet whether ${unheard.join(', ')} can erase. Nothing was erased.`;
    return refused('recovering', detail, membership.situation(now));
  }

  /** Answers the requests that have ended. It must be called after every event. */
  proceed(step: Step): void {
    const { erasures } = this.leadership;
    if (erasures.all.length === 0) return;
    const { log, hardState } = this.state;
    // The store applies an erase record once the saved commit index covers it.
    if (log.committedErasure > hardState.current.commit) hardState.saveCommit(step);
    erasures.finish((pending) => this.outcomeOf(pending, step.now), step.out);
  }

  private outcomeOf({ index, since }: PendingErasure, now: number): Erase | null {
    const { log, membership, isOutOfSpace } = this.state;
    if (index <= log.durableCommitIndex) return { outcome: 'done', index };
    if (now - since < WAIT_MS || (membership.hasMajority && !isOutOfSpace)) return null;
    const [problem, cause] = membership.hasMajority
      ? (['storage', withoutSpace(this.state.fullNodes)] as const)
      : (['no-quorum', 'Too few voters are up.'] as const);
    return refused(problem, `The erasure is not committed yet, and may still be. ${cause}`, membership.situation(now));
  }

  /** The nodes that have not finished the newest committed erasure. */
  get progress(): ErasureProgress {
    const { log, membership, self, erasure } = this.state;
    const { table } = membership;
    // An earlier leader may have committed an erase record that this one does not know to be committed yet.
    const inherited = log.outline.erasureAt(log.outline.endOfEpoch(this.leadership.id.epoch - 1).index);
    const due = Math.max(log.committedErasure, inherited);
    const unfinished = erasure.finishedIndex < due ? [unfinishedNode(self.node, true, erasure)] : [];
    for (const node of membership.members) {
      const report = this.reportOf(node);
      if (report.finishedIndex < due) unfinished.push(unfinishedNode(node, table.isAlive(node), report));
    }
    return { index: log.committedErasure, unfinished };
  }

  private reportOf(node: string): ErasureReport {
    const { table } = this.state.membership;
    const blocked = (obstacle: string): ErasureReport => ({ finishedIndex: 0, obstacle });
    if (table.erasures.canErase(node) === false) return blocked('Its release cannot erase. Upgrade it.');
    if (!table.agrees(node)) return blocked("Its log differs from the master's, or was rolled back.");
    const report = table.erasures.reportOf(node, this.leadership.id) ?? { finishedIndex: 0 };
    // A member with a full disk may not even have received the erase record.
    return table.isFull(node) ? { ...report, obstacle: report.obstacle ?? 'Its disk is full.' } : report;
  }
}

function unfinishedNode(node: string, isReachable: boolean, { bytesLeft, obstacle }: ErasureReport): UnfinishedNode {
  return {
    node,
    isReachable,
    ...(bytesLeft !== undefined && { bytesLeft }),
    ...(obstacle !== undefined && { obstacle }),
  };
}
