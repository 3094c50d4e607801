/** Lets a secondary serve a linearizable read, or says why the client has to go elsewhere (core/reads.ts). */
import type { Context } from 'koa';
import { PROBLEM_KINDS, type Problem } from '#http/problem';
import { type Confirmation, DEFAULT_WAIT_MS, type ReadKind } from '#http/reading/confirmation';
import { staleNode } from '#http/reading/staleness';
import { foreignLog } from '#http/reading/tail';
import type { ReadOutcome } from '../core/events';
import type { SecondaryHealth } from '../health-schema';
import { masterOrNone } from './master-routes';
import type { SecondaryPort } from './ports';

/** A read that asks for `linearizable=true` can be redirected, so it waits here only this long. */
const REDIRECT_AFTER_MS = 1_000;

export async function confirmRead(secondary: SecondaryPort, ctx: Context, kind: ReadKind): Promise<Confirmation> {
  const leader = secondary.leader();
  if (kind === 'default') {
    if (leader !== null && !leader.answersReads) return null;
    const read = await secondary.confirmRead(DEFAULT_WAIT_MS);
    if (read.outcome === 'failed') return problemOf(read, secondary, ctx);
    return read.outcome === 'confirmed' ? read : null;
  }
  const read = kind === 'requested' && leader?.answersReads ? await secondary.confirmRead(REDIRECT_AFTER_MS) : null;
  return read?.outcome === 'confirmed' ? read : masterOrNone(secondary, ctx);
}

function problemOf(
  { hindrance, obstacle }: Extract<ReadOutcome, { readonly outcome: 'failed' }>,
  secondary: SecondaryPort,
  ctx: Context,
): Problem {
  const foreign = secondary.reader.foreign();
  if (foreign !== null) return foreignLog(foreign);
  if (hindrance === 'differs' || hindrance === 'removed') return staleNode(hindrance);
  if (hindrance === 'behind') return behindProblem(secondary.health());
  if (hindrance === 'ended')
    return { kind: PROBLEM_KINDS.shuttingDown, detail: 'this node is shutting down or changing its role; retry' };
  if (secondary.masterUrl() === null) return masterOrNone(secondary, ctx);
  const detail = `the master has not confirmed this read in time${obstacle === null ? '' : `: ${obstacle}`}`;
  return { kind: PROBLEM_KINDS.recovering, detail };
}

/** Returns the problem of a node that lacks the confirmed record, with the causes that it knows of. */
function behindProblem({ storage, broker, warning }: SecondaryHealth): Problem {
  const problem = staleNode('catching-up');
  const sentences = [problem.detail];
  if (storage !== undefined) sentences.push('Its disk is full (DISK_FREE_MIN)');
  if (broker.blocked) sentences.push("The broker's memory or disk alarm is on");
  if (warning !== undefined) sentences.push(`Its /health warns: ${warning}`);
  return { ...problem, detail: sentences.join('. ') };
}
