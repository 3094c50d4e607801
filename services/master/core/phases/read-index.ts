/**
 * Serves a leader's linearizable reads with Raft's ReadIndex (thesis §6.4).
 *
 * A read notes the leader's last durable seq, and is answered once a majority of the voters has confirmed
 * that this node still leads. leadership/read-rounds.ts keeps the rounds of confirmation.
 */
import type { Voter } from '#protocol/record';
import { includesVoter, isMajority, sameVoter } from '#protocol/voters';
import type { Step } from '../events';
import type { Leadership } from '../leadership/leadership';
import { type Refused, unconfirmed } from '../refusals';
import type { MasterState } from '../state';

export function beginRead(state: MasterState, leadership: Leadership, request: number, step: Step): void {
  const effect = { do: 'reply', to: 'readIndex', request } as const;
  if (!state.membership.hasEnoughVoters)
    return void step.out.push({ ...effect, reply: refusalWithoutVoters(state, step) });
  const reply = { outcome: 'confirmed', head: state.log.durableSeq } as const;
  leadership.reads.begin({ result: { ...effect, reply }, since: step.now });
  // After the reply, the HTTP route waits until `head` is committed. The master batches records that nobody
  // waits for until its next tick, which would delay this read. So the read asks for prompt replication.
  leadership.awaitOthers(state.log.durableIndex);
}

/**
 * Answers the reads that are confirmed, and refuses those that have timed out.
 * @returns true if the remaining reads need a new round of announcements
 */
export function answerReads(state: MasterState, { reads }: Leadership, step: Step): boolean {
  if (reads.isEmpty) return false;
  const { table, configuration } = state.membership;
  // A member's answer does not count if its log differs from the leader's or was rolled back (`agrees`).
  const hasAnswered = (voter: Voter, round: number): boolean =>
    sameVoter(voter, state.self) || (table.agrees(voter.node) && reads.hasAnswered(voter, round));
  const isConfirmed = (round: number): boolean => isMajority(configuration.voters, (each) => hasAnswered(each, round));
  // The rounds have a second use, which is unrelated to reads. If this master lost the lock and took it
  // again, a standby may have been elected meanwhile. A confirmed round that began under the new lock rules
  // that out. The master needs this proof before it makes restarted in-memory members voters again
  // (members/readmission.ts).
  if (reads.takeLockConfirmation(isConfirmed)) state.readmission.trustLock();
  reads.release(isConfirmed, step.out);
  const refuse = (round: number): Refused => refusal(state, step, (voter) => hasAnswered(voter, round));
  reads.refuseBefore(step.now - state.settings.unhealthyAfterMs, refuse, step.out);
  return reads.isDue;
}

/**
 * Returns the voters that were the first to answer the last round, and that make a majority with this node.
 * Returns null if no majority has answered that round.
 */
export function promptVoters({ membership, self }: MasterState, { reads }: Leadership): string[] | null {
  const { voters } = membership.configuration;
  const prompt: Voter[] = [];
  for (const voter of reads.lastAnswerers) {
    if (includesVoter(voters, voter) && membership.table.agrees(voter.node)) prompt.push(voter);
    if (isMajority(voters, (each) => sameVoter(each, self) || includesVoter(prompt, each)))
      return prompt.map(({ node }) => node);
  }
  return null;
}

/** Returns the refusal of a read while too few voters are up. */
export function refusalWithoutVoters(state: MasterState, step: Step): Refused {
  const { votersUp } = state.membership;
  return refusal(state, step, ({ node }) => votersUp.includes(node));
}

function refusal({ membership, broker }: MasterState, { now }: Step, isHeard: (voter: Voter) => boolean): Refused {
  const silent = membership.configuration.voters.filter((voter) => !isHeard(voter)).map(({ node }) => node);
  return unconfirmed(membership.situation(now), { silent, lost: membership.lostVoters, link: broker });
}
