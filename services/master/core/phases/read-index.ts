/** Serves a leader's linearizable reads: Raft's ReadIndex. leadership/read-rounds.ts keeps the rounds. */
import type { Voter } from '#protocol/record';
import { isMajority, sameVoter } from '#protocol/voters';
import type { Step } from '../events';
import type { Reign } from '../leadership/reign';
import { refused } from '../refusals';
import type { MasterState } from '../state';

const UNCONFIRMED =
  'A linearizable read needs a majority of the voters to confirm that this master still leads, and too few have answered.';

export function beginRead(state: MasterState, reign: Reign, request: number, step: Step): void {
  if (!state.membership.hasVoters) return refuseRead(state, request, step);
  reign.reads.begin({ request, head: state.log.durableSeq, since: step.now });
  // The read shows only what is committed.
  reign.awaitOthers(state.log.durableIndex);
}

/**
 * Answers the reads that are confirmed or have timed out.
 * @returns true when the others need a new round of announcements
 */
export function answerReads(state: MasterState, { reads }: Reign, step: Step): boolean {
  if (reads.isEmpty) return false;
  const { table, configuration } = state.membership;
  const hasAnswered = (voter: Voter, round: number): boolean =>
    sameVoter(voter, state.self) || (table.agrees(voter.node) && reads.hasAnswered(voter, round));
  const isConfirmed = (round: number): boolean => isMajority(configuration.voters, (each) => hasAnswered(each, round));
  if (reads.takeLock(isConfirmed)) state.readmission.trustLock();
  for (const { request, head } of reads.take(isConfirmed))
    step.out.push({ do: 'reply', to: 'readIndex', request, reply: { outcome: 'confirmed', head } });
  const timedOut = reads.takeBefore(step.now - state.settings.unhealthyAfterMs);
  for (const { request } of timedOut) refuseRead(state, request, step);
  return reads.isDue;
}

function refuseRead({ membership }: MasterState, request: number, { now, out }: Step): void {
  const reply = refused('recovering', UNCONFIRMED, membership.situation(now));
  out.push({ do: 'reply', to: 'readIndex', request, reply });
}
