/**
 * Compares what the callers were told with the final log: each call by rules.ts, and the calls
 * together for order and progress. It reports every violation, since a run cannot be replayed exactly.
 */
import type { Entry } from '#protocol/entry';
import { type Call, hasSucceeded, LASTING, OPERATIONS, type Operation, type Placement } from './call';
import type { Span } from './consumer-rules';
import { type Acknowledged, unjudged, withFloors } from './default-rules';
import { FinalLog, quote } from './final-log';
import { RULES } from './rules';
import { LOG_RULES } from './stream-rules';

export interface Finding {
  readonly rule: string;
  readonly operation: Operation;
  readonly what: string;
}

/**
 * @param recorded the calls, in the order in which they were made
 * @param foreign the times at which a node had the folder of another log
 * @param acknowledged the receipts of the callers that are not in the journal
 */
export function checkAnswers(
  recorded: readonly Call[],
  entries: readonly Entry[],
  foreign: readonly Span[] = [],
  acknowledged: readonly Acknowledged[] = [],
): Finding[] {
  const log = new FinalLog(entries);
  const calls = withFloors(recorded, log, acknowledged);
  return [
    ...eachCall(calls, log, foreign),
    ...callOrder(calls, log),
    ...progress(calls),
    ...unjudged(calls).map((operation) => ({
      rule: 'unjudged',
      operation,
      what: 'no answer had a receipt to include',
    })),
    ...caughtUp(calls),
    ...wholeLog(log, calls),
  ];
}

function* wholeLog(log: FinalLog, calls: readonly Call[]): Generator<Finding> {
  for (const { rule, operation, faultOf } of LOG_RULES) {
    const what = faultOf(log, calls);
    if (what !== null) yield { rule, operation, what };
  }
}

function* eachCall(calls: readonly Call[], log: FinalLog, foreign: readonly Span[]): Generator<Finding> {
  for (const call of calls)
    for (const [rule, faultOf] of Object.entries(RULES)) {
      const fault = faultOf(call, log, foreign);
      if (fault !== null) yield findingOf(rule, call, fault);
    }
}

/** One client's acknowledged appends that survive are in the order of its calls. */
function* callOrder(calls: readonly Call[], log: FinalLog): Generator<Finding> {
  const latest = new Map<string, Placement>();
  for (const call of calls) {
    const { actor, operation, repeats, placements = [] } = call;
    if ((operation !== 'append' && operation !== 'appendMany') || repeats !== undefined) continue;
    for (const placement of placements) {
      const { message, seq } = placement;
      if (log.at(seq)?.message !== message) continue;
      const before = latest.get(actor);
      latest.set(actor, placement);
      if (before === undefined || before.seq < seq) continue;
      const fault = `${quote(message)} at seq ${seq} overtook ${quote(before.message)} at seq ${before.seq}`;
      yield findingOf('call-order', call, fault);
    }
  }
}

/** Errors alone would satisfy most other rules, so every operation and every actor must succeed. */
function* progress(calls: readonly Call[]): Generator<Finding> {
  for (const operation of OPERATIONS) {
    const made = calls.filter((call) => call.operation === operation);
    if (made.length === 0) yield { rule: 'progress', operation, what: 'it was never called' };
    for (const last of new Map(made.map((call) => [call.actor, call])).values()) {
      if (made.some((call) => call.actor === last.actor && hasSucceeded(call))) continue;
      yield findingOf(
        'progress',
        last,
        `never succeeded: ${last.failure?.message ?? last.exit?.stderr ?? 'no answer'}`,
      );
    }
  }
}

/** The rule `liveness` judges an instance that kept running. This finds an actor that had none. */
function* caughtUp(calls: readonly Call[]): Generator<Finding> {
  const lasting = calls.filter(({ operation }) => LASTING.includes(operation));
  for (const last of new Map(lasting.map((call) => [call.actor, call])).values())
    if (!lasting.some(({ actor, catchUp }) => actor === last.actor && catchUp !== undefined))
      yield findingOf('liveness', last, `no instance kept running after the faults: ${last.failure?.message}`);
}

function findingOf(rule: string, { operation, actor, from }: Call, fault: string): Finding {
  return { rule, operation, what: `${actor} at ${(from / 1000).toFixed(1)} s: ${fault.trim().replace(/\s+/g, ' ')}` };
}
