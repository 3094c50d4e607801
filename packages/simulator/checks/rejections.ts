/**
 * Checks the rejection of a conditional append: the append must have had that condition, and the condition
 * must really have been unmet. model/clients.ts calls it for these answers. F1, C1 and V2 name the rules of
 * README.md for the log's format, consumers and stream versions.
 */
import type { UnmetCondition } from '#master/core/append';
import type { SimProcess } from '../model/sim-process';
import type { Operation } from './history';
import { Violation } from './violation';

/**
 * The master's state when the append arrived. The state can change while the rejection waits for its read
 * round.
 */
export interface Arrival {
  readonly commit: number;
}

/**
 * Throws a `Violation` if the rejection is unjustified. `shown` is the state of the master's core. `lines`
 * holds the stream fields of each entry, and is empty for a plain append.
 */
export function checkRejection(
  { expectedSeq, lines }: Operation,
  answer: UnmetCondition,
  { node, shown, disk }: SimProcess,
  arrival: Arrival,
): void {
  const check = (rule: string, isJustified: boolean): void => {
    if (!isJustified)
      throw new Violation(
        rule,
        `${node} answers ${JSON.stringify({ expectedSeq, lines })} with ${JSON.stringify(answer)}`,
      );
  };
  switch (answer.outcome) {
    case 'wrong-expected-seq':
      return check('expectedSeq', expectedSeq !== null && expectedSeq !== answer.head);
    case 'position-ahead':
      return check(
        'C1',
        lines.some(({ position = 0 }) => position > arrival.commit),
      );
    case 'wrong-expected-version': {
      // The default makes it a violation to reject a line that has no expected version.
      const { stream, expectedVersion = answer.version } = lines[answer.line - 1] ?? {};
      const isUnmet = stream === answer.stream && expectedVersion !== answer.version;
      // `answer.seq` is the stream's last entry in the master's log, or 0 if the stream has none.
      check('V2', isUnmet && answer.seq <= shown.outline.lastSeq);
      const index = shown.outline.indexOf(answer.seq) ?? 0;
      // The version is compared with the record on the simulated disk, so that record must be durable.
      if (index > shown.durableIndex) return;
      // The reported version also counts the earlier lines of the same append that go to this stream.
      const earlier = lines.slice(0, answer.line - 1).filter((line) => line.stream === stream).length;
      return check('V2', answer.version === (disk.durableRecords[index - 1]?.version ?? 0) + earlier);
    }
  }
}
