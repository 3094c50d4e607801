/** Builds the problems with which the master refuses an erasure. */
import { PROBLEM_KINDS, ProblemError } from '#http/problem';
import { refusedProblem } from '../appends/answer';
import type { EraseObstacle } from '../core/events';
import type { Refused } from '../core/refusals';

export function notErasable(detail: string, members: Readonly<Record<string, unknown>> = {}): ProblemError {
  return new ProblemError({ kind: PROBLEM_KINDS.notErasable, detail, members });
}

export function refusalOf(obstacle: EraseObstacle | Refused): ProblemError {
  switch (obstacle.outcome) {
    case 'refused':
      return new ProblemError(refusedProblem(obstacle));
    case 'without-quorum':
      return notErasable('with QUORUM_APPEND=false a failover could undo an erasure, so none is made');
    case 'not-committed':
      return notErasable(`only the entries up to ${obstacle.commit} are committed`);
    case 'differs': {
      const { nodes } = obstacle;
      const remedy = 'Repair that first: docs/operations/recovery.md';
      return notErasable(`the log of ${nodes.join(', ')} differs, and an erasure would hide that. ${remedy}`, {
        nodes,
      });
    }
    case 'unable': {
      const { nodes } = obstacle;
      const remedy = 'Upgrade and start each, or remove it with rlog members remove';
      return notErasable(`${nodes.join(', ')}: not known to support erasures. ${remedy}`, { nodes });
    }
  }
}
