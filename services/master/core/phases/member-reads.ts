/**
 * Tells a member up to which index it must hold the log before it answers its linearizable reads (Raft thesis
 * §6.4). The member's side is in services/secondary/core/reads.ts.
 *
 *     received ──the head at that time is committed──▶ committed ──a majority confirms this leader──▶ replied
 *
 * The member sent its request after its reads had arrived, and it followed this epoch then. The request
 * therefore counts as that member's confirmation. With three voters it makes a majority together with this
 * node, and no read round is needed.
 */
import { isMajority, sameVoter } from '#protocol/voters';
import { isSameEpoch, type MessageOf, OBSTACLE_LENGTH_MAX } from '#protocol/wire/messages';
import type { Step } from '../events';
import type { Leadership } from '../leadership/leadership';
import { withoutSpace } from '../refusals';
import type { MasterState } from '../state';
import { refusalWithoutVoters } from './read-index';

/**
 * The number of a member's requests that may wait for a commit. A member repeats its request four times a
 * second, so further ones are dropped only while nothing is committed.
 */
const REQUESTS_MAX = 16;

interface Request {
  readonly message: MessageOf<'read'>;
  readonly replyTo: string;
  /** The seq of this node's last durable entry when the request arrived. */
  readonly head: number;
}

/** The requests of members that wait for a commit. They end with the leadership. */
export class MemberReads {
  /** The requests in the order of their arrival, which is also the order of their heads. */
  private waiting: Request[] = [];

  constructor(
    private readonly state: MasterState,
    private readonly leadership: Leadership,
  ) {}

  /**
   * Takes a request, unless its sender is no member that follows this leadership and holds its log. A leader
   * that is not open yet takes none, and only reports what hinders it.
   */
  begin(message: MessageOf<'read'>, replyTo: string, step: Step): void {
    const { log, membership } = this.state;
    const { sender } = this.leadership;
    const { node, id } = message;
    if (!isSameEpoch(message, sender) || message.log !== sender.log) return;
    const isMember = membership.members.includes(node);
    if (isMember && !membership.table.agrees(node)) return;
    const cause = isMember ? this.obstacle(step) : `This node is no member of the log: rlog members add ${node}`;
    const obstacle = cause?.slice(0, OBSTACLE_LENGTH_MAX);
    // The request keeps waiting, because the obstacle may pass. The member reports it only if its read fails.
    if (obstacle !== undefined)
      step.out.push({ do: 'send', to: replyTo, message: { type: 'readable', ...sender, id, obstacle } });
    if (!isMember || !this.leadership.open) return;
    if (this.waiting.filter((each) => each.message.node === node).length >= REQUESTS_MAX) return;
    this.waiting.push({ message, replyTo, head: log.durableSeq });
    this.leadership.awaitOthers(log.durableIndex);
  }

  /** Replies to the requests whose head is committed, or hands them to a read round. */
  advance({ now, out }: Step): void {
    const { log } = this.state;
    const { leadership } = this;
    // With QUORUM_APPEND=false, a leader is open before it knows which records of earlier epochs are committed.
    if (this.waiting.length === 0 || !leadership.mayCount(log.commitIndex)) return;
    const { commitSeq, commitIndex: index } = log;
    for (const { message, replyTo } of this.waiting.filter(({ head }) => head <= commitSeq)) {
      const reply = { type: 'readable', ...leadership.sender, id: message.id, index, ...log.trimFields } as const;
      const result = { do: 'send', to: replyTo, message: reply } as const;
      if (this.isConfirmedBy(message)) out.push(result);
      else leadership.reads.begin({ result, since: now });
    }
    this.waiting = this.waiting.filter(({ head }) => head > commitSeq);
  }

  /** Returns whether this node and the sender of the request are a majority of the voters. */
  private isConfirmedBy(request: MessageOf<'read'>): boolean {
    const { membership, self } = this.state;
    const isWitness = membership.table.agrees(request.node);
    return isMajority(
      membership.configuration.voters,
      (each) => sameVoter(each, self) || (isWitness && sameVoter(each, request)),
    );
  }

  /** Returns the outage that will probably keep a request from being answered, or null if none is known. */
  private obstacle(step: Step): string | null {
    const { log, membership, fullNodes } = this.state;
    if (!membership.hasMajority) return refusalWithoutVoters(this.state, step).detail;
    const needsCommit = !this.leadership.open || log.commitSeq < log.durableSeq;
    return membership.lacksSpace && needsCommit ? withoutSpace(fullNodes) : null;
  }
}
