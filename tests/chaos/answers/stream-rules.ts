/** The rules for atomic appends, streams and the consumer. Each returns what is wrong, or null. */
import { isDeepStrictEqual } from 'node:util';
import { consumptionFault, positionOf } from '#simulator/checks/consumption';
import { type Call, hasSucceeded, type Operation } from './call';
import { quietFault, standbyFault } from './consumer-rules';
import { type FinalLog, quote } from './final-log';

/** The consumer of a run writes one output for each entry of its input stream. */
export const CONSUMER = { name: 'billing', input: 'orders', output: 'invoices' } as const;

export const STREAM_RULES = {
  atomic({ operation, messages = [] }, log) {
    if (operation !== 'appendMany' && operation !== 'conditional append') return null;
    const seqs = messages.flatMap((message) => log.all(message)[0]?.seq ?? []);
    const [first] = seqs;
    if (first === undefined || messages.every((_, at) => seqs[at] === first + at)) return null;
    return `an atomic append of ${messages.length} lines is stored at seqs ${seqs.join(', ')}`;
  },

  condition({ messages = [], conditions = [] }, log) {
    for (const [at, { stream, expectedVersion }] of conditions.entries()) {
      const [entry] = log.all(messages[at] ?? '');
      if (entry !== undefined && (entry.stream !== stream || entry.version !== expectedVersion + 1))
        return `${quote(entry.message)} expected ${stream} at ${expectedVersion}, and is ${entry.stream} ${entry.version}`;
    }
    return null;
  },

  'stream-head'({ streamHead }, log) {
    if (streamHead === undefined) return null;
    const { stream, version, seq, minSeq } = streamHead;
    const due = log.stream(stream).findLast((entry) => entry.seq <= Math.max(seq, minSeq)) ?? { version: 0, seq: 0 };
    if (due.version === version && due.seq === seq) return null;
    return `${stream} was reported at version ${version}, seq ${seq}; due: version ${due.version}, seq ${due.seq}`;
  },

  'stream-read'(call, log) {
    if (call.streamCopy === undefined) return null;
    const { stream, from, minSeq, entries } = call.streamCopy;
    const due = log.stream(stream).filter(({ seq }) => seq >= from);
    const wrong = entries.find((entry, at) => !isDeepStrictEqual(entry, due[at]));
    if (wrong !== undefined) return `a read of ${stream} from ${from} differs from the log at seq ${wrong.seq}`;
    const next = due[entries.length];
    const isShort = hasSucceeded(call) && next !== undefined && next.seq <= minSeq;
    return isShort ? `a read of ${stream} from ${from} succeeded without seq ${next.seq}` : null;
  },

  /** `stored-position` judges the other consumers. */
  position({ operation, position = 0 }, log) {
    if (operation !== 'consume') return null;
    const stored = positionOf(log.stream(CONSUMER.name), CONSUMER.name);
    const skipped = log.stream(CONSUMER.input).find(({ seq }) => seq > stored && seq <= position);
    return skipped === undefined ? null : `the consumer reported position ${position}, and the log has ${stored}`;
  },
} satisfies Record<string, (call: Call, log: FinalLog) => string | null>;

interface LogRule {
  readonly rule: string;
  /** The operation under which a violation is reported. */
  readonly operation: Operation;
  readonly faultOf: (log: FinalLog, calls: readonly Call[]) => string | null;
}

/** Rules for the final log itself, whoever wrote it. */
export const LOG_RULES: readonly LogRule[] = [
  { rule: 'units', operation: 'appendMany', faultOf: unitFault },
  { rule: 'versions', operation: 'conditional append', faultOf: versionFault },
  { rule: 'exactly-once', operation: 'consume', faultOf: (log) => consumptionFault(log.entries, CONSUMER) },
  { rule: 'exactly-once', operation: 'standby', faultOf: standbyFault },
  { rule: 'quiet-position', operation: 'quiet consume', faultOf: quietFault },
];

function unitFault(log: FinalLog): string | null {
  for (const { seq, part: [number, count] = [1, 1] } of log.entries) {
    const has = (step: number): boolean => isDeepStrictEqual(log.at(seq + step)?.part, [number + step, count]);
    if ((number > 1 && !has(-1)) || (number < count && !has(1)))
      return `seq ${seq} is part ${number} of ${count} of an incomplete unit`;
  }
  return null;
}

function versionFault(log: FinalLog): string | null {
  const wrong = log.entries.find(
    (entry) => entry.stream !== undefined && log.stream(entry.stream)[(entry.version ?? 0) - 1] !== entry,
  );
  return wrong === undefined
    ? null
    : `version ${wrong.version} of ${wrong.stream} at seq ${wrong.seq} is out of sequence`;
}
