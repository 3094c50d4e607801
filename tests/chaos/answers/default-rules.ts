/**
 * Judges the reads that are made without any option for consistency. Such a read includes every append that
 * was acknowledged before the call and that no failover has discarded, whatever its `w` and its client. It
 * shows only committed entries.
 *
 * The *floor* of a call is the highest seq that was acknowledged before the call began, and that the final
 * log still has. It is derived here from the receipts and the final log, and never from what a node says
 * about its commit. A default read must show the final log as it was at some seq from its floor on.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Entry } from '#protocol/entry';
import { type Call, DEFAULT_READS, hasSucceeded, type Operation, type Placement } from './call';
import { countUpTo, type FinalLog, quote } from './final-log';

/** A receipt, and the time by which its caller had it, in milliseconds since the start of the run. */
export interface Acknowledged extends Pick<Placement, 'message' | 'seq' | 'epoch'> {
  readonly at: number;
}

/**
 * Returns the calls, with the floor as the `minSeq` of each default read. The rules for reads of a range, a
 * stream or a filter then apply to default reads too.
 * @param others the receipts of callers that are not in the journal
 */
export function withFloors(calls: readonly Call[], log: FinalLog, others: readonly Acknowledged[]): Call[] {
  const receipts = calls.flatMap(({ placements = [], until: at }) =>
    at === null ? [] : placements.map((placement) => ({ ...placement, at })),
  );
  const kept = [...receipts, ...others].filter((receipt) => isKept(receipt, log)).sort((a, b) => a.at - b.at);
  let [next, floor] = [0, 0];
  const bound = new Map<Call, Call>();
  for (const call of calls.filter(isDefault).sort((a, b) => a.from - b.from)) {
    for (let receipt = kept[next]; receipt !== undefined && receipt.at < call.from; receipt = kept[++next])
      floor = Math.max(floor, receipt.seq);
    bound.set(call, withFloor(call, floor));
  }
  return calls.map((call) => bound.get(call) ?? call);
}

/** Returns the kinds of default read of which no answer was compared with a floor above 0. */
export function unjudged(calls: readonly Call[]): Operation[] {
  const isJudged = (call: Call): boolean => hasSucceeded(call) && minSeqOf(call) > 0;
  return DEFAULT_READS.filter((operation) => !calls.some((call) => call.operation === operation && isJudged(call)));
}

/** They also judge the lookups and lists with `linearizable: false`, whose `minSeq` is 0. */
export const DEFAULT_RULES = {
  lookup({ lookup }, log) {
    if (lookup === undefined) return null;
    const { seq, entry, minSeq } = lookup;
    if (entry === null) return seq <= minSeq ? `seq ${seq} was not found, although ${minSeq} was acknowledged` : null;
    if (isDeepStrictEqual(entry, log.at(seq))) return null;
    return `seq ${seq} was read as ${quote(entry.message)} and is ${quote(log.at(seq)?.message)}`;
  },

  /** A listing shows one commit. It omits a stream whose last entry is trimmed. */
  'stream-list'({ streamList, firstMax = 1 }, log) {
    if (streamList === undefined) return null;
    const { prefix, streams, minSeq } = streamList;
    const end = streams.reduce((highest, { seq }) => Math.max(highest, seq), minSeq);
    const entries = log.select({ prefix });
    const due = new Map(entries.slice(0, countUpTo(entries, end)).map((entry) => [entry.stream, entry]));
    for (const { stream, version, seq } of streams) {
      const last = due.get(stream);
      if (last?.version !== version || last.seq !== seq)
        return `${stream} was listed at version ${version}, seq ${seq}; due: ${describe(last)}`;
      due.delete(stream);
    }
    const missing = [...due.values()].find(({ seq }) => seq >= firstMax);
    return missing === undefined ? null : `${missing.stream} is not listed; due: ${describe(missing)}`;
  },

  /** A consumer whose entries were purged may be omitted. */
  'consumer-list'({ consumerList, firstMax = 1 }, log) {
    if (consumerList === undefined) return null;
    const { consumers, minSeq } = consumerList;
    const stored = log.positions;
    for (const name of new Set([...stored.keys(), ...consumers.map((consumer) => consumer.name)])) {
      const entries = stored.get(name) ?? [];
      const dueAt = countUpTo(entries, minSeq) - 1;
      const due = entries[dueAt];
      const listed = consumers.find((consumer) => consumer.name === name);
      if (listed === undefined && due !== undefined && due.seq >= firstMax)
        return `${name} is not listed, and has stored a position at seq ${due.seq}`;
      if (listed !== undefined && !entries.some(({ position }, at) => at >= dueAt && position === listed.position))
        return `${name} was listed at position ${listed.position}; due: ${due?.position ?? 'none'}, or a later one of the log`;
    }
    return null;
  },
} satisfies Record<string, (call: Call, log: FinalLog) => string | null>;

function isDefault({ operation }: Call): boolean {
  return DEFAULT_READS.some((each) => each === operation);
}

function isKept({ message, seq, epoch }: Acknowledged, log: FinalLog): boolean {
  const entry = log.at(seq);
  return entry?.message === message && (epoch ?? entry.epoch) === entry.epoch;
}

function withFloor(call: Call, minSeq: number): Call {
  const { copy, lookup, streamHead, streamCopy, filteredCopy, streamList, consumerList } = call;
  const last = { ...copy?.last, min: Math.min(minSeq, copy?.last.max ?? minSeq) };
  return {
    ...call,
    ...(copy && { copy: { ...copy, isCommitted: true, last } }),
    ...(lookup && { lookup: { ...lookup, minSeq } }),
    ...(streamHead && { streamHead: { ...streamHead, minSeq } }),
    ...(streamCopy && { streamCopy: { ...streamCopy, minSeq } }),
    ...(filteredCopy && { filteredCopy: { ...filteredCopy, minSeq } }),
    ...(streamList && { streamList: { ...streamList, minSeq } }),
    ...(consumerList && { consumerList: { ...consumerList, minSeq } }),
  };
}

/** Returns the seq up to which the call's answer must cover the log, or 0 if it has no answer. */
function minSeqOf({ copy, lookup, streamHead, streamCopy, filteredCopy, streamList, consumerList }: Call): number {
  const answer = lookup ?? streamHead ?? streamCopy ?? filteredCopy ?? streamList ?? consumerList;
  return copy?.last.min ?? answer?.minSeq ?? 0;
}

function describe(last: Entry | undefined): string {
  return last === undefined ? 'nothing' : `version ${last.version}, seq ${last.seq}`;
}
