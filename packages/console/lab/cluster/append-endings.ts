/** Translates the master core's answer to an append into the outcome that the console shows. */

import type { AppendFailure, AppendOutcome, AppendRequest } from '#console/model/source';
import { versionConflict } from '#console/model/version-conflict';
import type { AppendAnswer } from '#master/core/events';
import { nodeLabel } from '#protocol/node-label';
import { withoutCommands } from './advice';

/** Returns the outcome for an answer that arrived `elapsedMs` after the client's request. */
export function endingOf(request: AppendRequest, answer: AppendAnswer, elapsedMs: number): AppendOutcome {
  const refused = (detail: string, stored: AppendFailure['stored'] = false): AppendFailure => {
    const isFinal = answer.outcome !== 'refused' && answer.outcome !== 'unreadable';
    return { status: 'refused', seq: null, detail, isFinal, stored, appended: false, elapsedMs };
  };
  switch (answer.outcome) {
    case 'acknowledged': {
      const { seq, w, acks, versions, repeated } = answer;
      const version = request.stream === undefined ? undefined : versions?.get(request.stream);
      return { status: 'acknowledged', seq, version, repeated, w, acks, elapsedMs };
    }
    case 'refused':
      return refused(withoutCommands(answer.detail), answer.stored ?? false);
    case 'unresolved':
      return { ...unresolved(answer), seq: answer.seq, stored: answer.stored, elapsedMs };
    case 'unsatisfiable':
      return refused(`w=${answer.w} asks for more nodes than there are: ${answer.nodes}.`);
    case 'wrong-expected-seq':
      return refused(`The last entry is ${answer.head}, not the expected one.`, answer.stored ?? false);
    case 'id-conflict':
      return refused(`Entry ${answer.seq} has this id and a different message.`);
    case 'trimmed':
      return refused(`Entry ${answer.seq} has this id, and was trimmed.`, true);
    case 'id-reserved':
      return refused('This id has the format reserved for generated ids.');
    case 'too-large':
      return refused(`The broker rejects messages larger than ${answer.bytesMax} bytes.`);
    case 'wrong-expected-version':
      return refused(versionConflict(request, answer.version), answer.stored ?? false);
    case 'position-ahead':
    case 'too-many-streams':
    case 'lone-surrogate':
    case 'ids-known':
    case 'unreadable':
    case 'no-such-entry':
      return refused(`The master answered: ${answer.outcome}.`);
  }
}

/** Returns the outcome for a client whose master's process ended before it answered. */
export function lostConnection(node: string, elapsedMs: number): AppendOutcome {
  const detail = `The connection to ${nodeLabel(node)} was lost.`;
  return { status: 'unknown', seq: null, detail, stored: 'unknown', elapsedMs };
}

function unresolved({
  problem,
  w,
  acks,
}: Extract<AppendAnswer, { outcome: 'unresolved' }>): Pick<AppendFailure, 'status' | 'detail'> {
  const holders = acks.length === 0 ? 'no node' : acks.map(nodeLabel).join(', ');
  const verb = acks.length > 1 ? 'are' : 'is';
  const held = `w=${w} was not met: ${holders} ${verb} known to hold the entry.`;
  if (problem === 'write-concern-timeout') return { status: 'timeout', detail: held };
  if (problem === 'trimmed') return { status: 'timeout', detail: `${held} It was trimmed meanwhile.` };
  const end = problem === 'deposed' ? 'Another master was elected' : 'The master has stopped';
  return { status: 'unknown', detail: `${end}; the entry may or may not survive. ${held}` };
}
