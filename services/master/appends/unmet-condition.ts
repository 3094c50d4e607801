/** Builds the problem for a single or bulk append whose condition, such as `expectedVersion`, was not met. */
import { PROBLEM_KINDS, type Problem } from '#http/problem';
import { MAYBE_STORED_BEFORE } from '#http/refusal';
import type { UnmetCondition } from '#master/core/append';

/** @param lines for an atomic bulk append, the line number of each entry in the body, from 1 */
export function unmetConditionProblem(unmet: UnmetCondition, lines: readonly number[] = []): Problem {
  const { kind, detail, members } = describe(unmet, lines);
  const storedFields = unmet.stored === 'unknown' ? MAYBE_STORED_BEFORE : { stored: false };
  return { kind, detail, members: { ...members, ...storedFields } };
}

const DECIDE_AGAIN = 'read the new entries, and decide again whether to append';

function describe(unmet: UnmetCondition, lines: readonly number[]): Problem {
  switch (unmet.outcome) {
    case 'wrong-expected-seq': {
      const { head } = unmet;
      const detail = `the head is ${head}, not the expectedSeq; ${DECIDE_AGAIN}`;
      return { kind: PROBLEM_KINDS.wrongExpectedSeq, detail, members: { head } };
    }
    case 'wrong-expected-version': {
      const { stream, version, seq } = unmet;
      // For a check, the core reports the line number. For an entry, it reports the number among the entries.
      const line = unmet.isCheck ? unmet.line : lines[unmet.line - 1];
      const where = line === undefined ? '' : ` before line ${line}`;
      const detail = `stream "${stream}" has version ${version}${where}, not the expectedVersion; ${DECIDE_AGAIN}`;
      return { kind: PROBLEM_KINDS.wrongExpectedVersion, detail, members: { stream, version, seq, line } };
    }
    case 'position-ahead': {
      const { commit } = unmet;
      const detail = `position is above ${commit}, the last committed seq; process only committed entries`;
      return { kind: PROBLEM_KINDS.positionAhead, detail, members: { commit } };
    }
  }
}
