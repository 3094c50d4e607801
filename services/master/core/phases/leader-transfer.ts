/**
 * Transfers the leadership to another node (Raft thesis §3.10), and answers the request for the transfer.
 *
 * 1. The successor must show that it is alive, by answering a read round that begins after the request.
 *    Appends continue meanwhile (`awaitsSuccessor`).
 * 2. The leader refuses new appends, so that the successor can catch up.
 * 3. The leader names the successor in an announcement, which allows that node to campaign at once.
 *
 * leadership/handover.ts keeps these states and their timeouts.
 */
import { trace } from '#protocol/trace';
import type { EventOf, Step } from '../events';
import type { Announcer } from '../leadership/announcer';
import { Handover } from '../leadership/handover';
import type { Leadership } from '../leadership/leadership';
import type { RaftNode } from './phase';

export class LeaderTransfer {
  private readonly handover = new Handover();

  constructor(
    private readonly raft: RaftNode,
    private readonly leadership: Leadership,
    private readonly announcer: Announcer,
  ) {}

  /** The successor's name once it has answered, and null otherwise. Appends are refused while it is set. */
  get transferee(): string | null {
    const { awaitsSuccessor, successor } = this.handover;
    return awaitsSuccessor ? null : (successor?.node ?? null);
  }

  /**
   * Starts a transfer, or answers that it is impossible.
   * @returns true if the transfer has begun. The caller must then send an announcement for the successor to
   * answer.
   */
  begin({ request, to }: EventOf<'transfer'>, step: Step): boolean {
    const { handover, leadership } = this;
    const successor = this.raft.state.membership.successor(to);
    if ('detail' in successor) {
      fail(request, successor.detail, step);
      return false;
    }
    if (!handover.begin(step.now, { request, to: successor, round: leadership.reads.comingRound })) {
      fail(request, `Leadership is already being transferred to ${handover.successor?.node}.`, step);
      return false;
    }
    step.out.push(trace('info', 'leader.handing-over', { to: successor.node }));
    // This flag makes announcements carry a read round even if no read is waiting.
    leadership.reads.awaitsSuccessor = true;
    return true;
  }

  /**
   * Announces the successor once it holds the whole log and all of it is committed. Fails the transfer on a
   * timeout.
   */
  proceed(step: Step): void {
    const { handover, leadership, raft } = this;
    const { log, membership } = raft.state;
    const { successor } = handover;
    if (successor === null) return;
    const { lastIndex } = log.outline;
    // `takeAnswer` returns true once, when the successor has answered. From then on the transfer waits for
    // the last record to be replicated. `awaitOthers` keeps that record from being held back for the next
    // tick.
    if (handover.takeAnswer(step.now, (to, round) => leadership.reads.hasAnswered(to, round)))
      leadership.awaitOthers(lastIndex);
    const { awaitsSuccessor } = handover;
    const isCommitted = log.isIdle && log.commitIndex === lastIndex;
    const isReady = raft.canSend && isCommitted && membership.table.tracker.indexOf(successor) === lastIndex;
    // The result is null until the successor is ready or the current step has timed out.
    const decided = handover.check(step.now, isReady && !awaitsSuccessor);
    leadership.reads.awaitsSuccessor = handover.awaitsSuccessor;
    if (decided === null) return;
    const { request, to } = decided;
    const missed = awaitsSuccessor ? 'answered within 2 s' : 'caught up within 5 s';
    if (!decided.isReady) return fail(request, `${to} has not ${missed}: this node remains the master.`, step);
    this.announcer.announceSuccessor(to, leadership, step.out);
    step.out.push({ do: 'reply', to: 'transfer', request, reply: { outcome: 'ready', to } });
  }

  abort(step: Step): void {
    const request = this.handover.end();
    if (request !== null) fail(request, 'This master was replaced or stopped meanwhile.', step);
  }
}

function fail(request: number, detail: string, { out }: Step): void {
  out.push({ do: 'reply', to: 'transfer', request, reply: { outcome: 'impossible', detail } });
}
