/**
 * Decides each request of a client: it becomes a new entry, waits for an entry that is in the log,
 * or is rejected. A rejection that depends on the log waits for a read round (leadership/read-rounds.ts).
 *
 *     request ─▶ ids known? ─new──▶ availability.ts ─▶ history.ts ─▶ producers.ts ─▶ conditions.ts
 *      ▲         │  │       └repeat▶ waits for its concern (leadership.ts)            │
 *      └──load───┘  └─conflict, reserved, a part known: answered                      ▼
 *                                                                            seq (leadership.ts)
 *
 * The rules for ids are in idempotency.ts. They come first, because a repeat takes no space and no seq, and
 * because every refusal says whether an earlier attempt stored the entry. A node that may not be the master
 * cannot know that: it refuses an append with an id as `stored: 'unknown'`.
 *
 * A request whose records are being read belongs to no leadership, so the end of a leadership does not answer
 * it. Once the records are read, the request is decided anew by the log as it is then. If it can neither wait
 * nor be appended, it is refused with `stored: 'unknown'`: its entry was in this log, and the next leader may
 * keep or truncate it. Records that were requested before a truncation are read again, because others may
 * have their indexes now. A timeout during a reading takes effect afterwards, so that the answer can name the
 * entry.
 *
 * An append of more than one slice takes several steps (draft.ts). Between two it waits like a request
 * whose records are being read, for a `load` of no records.
 *
 * Entries that are appends of their own may share an event (`separate`), which costs a fraction of an event
 * for each. The core takes the longest prefix that is new and meets its conditions. Those entries end alike:
 * the availability conditions and the write concern do not depend on the entry, and they become durable
 * together. Without such a prefix it decides the first entry alone. The driver submits the rest again.
 */

import type { NewEntry } from '#protocol/entry';
import type { LogRecord } from '#protocol/record';
import type { EpochId } from '#protocol/wire/messages';
import type { WriteConcern } from '#protocol/write-concern';
import { type Encoded, isUnmetCondition, type StreamVersions } from '../append';
import type { Append, AppendAnswer, Await, GiveUp, Loaded, MasterEffect, Read } from '../events';
import { type Refused, refused, type Situation } from '../refusals';
import type { SizeLimit } from '../size-limit';
import { type Admitted, Conditions, type HeadOf, hasTooManyStreams, type LogEnd } from './conditions';
import { Draft } from './draft';
import { historyRefusal } from './history';
import { type Clash, isNew, judge, type KnownIds, mayHaveExpired, type Verdict } from './idempotency';
import { Producers } from './producers';
import { sliceEnd } from './slices';

/** The facts about the master that a decision needs. */
export interface Admitting extends LogEnd {
  readonly epoch: EpochId;
  /** Seq of the first entry that readers see. */
  readonly first: number;
  /** No other node is the master, as far as this one can tell. */
  readonly isAuthoritative: boolean;
  /** A majority of the voters is up. */
  readonly hasVoters: boolean;
  readonly isStopping: boolean;
  readonly sizeLimit: SizeLimit;
  /** The record with this id that is in the log and not durable yet; null: none. */
  pendingRecord(id: string): LogRecord | null;
  /** The resolved write concern if it exceeds the number of nodes; null: it can be met. */
  unsatisfiable(writeConcern: WriteConcern): { readonly w: number; readonly nodes: number } | null;
  /** Why no append is accepted now; null: it is. */
  refusal(now: number, entries?: Append['entries']): Refused | null;
  situation(now: number): Situation;
}

/** The part of a leadership that requests need. */
interface TakesRequests {
  readonly entries: {
    /** The records that the entries `start` to `end`, exclusive, would get now. Changes nothing. */
    encode(event: Append, versions: Admitted['versions'], slice: { start: number; end: number }): readonly LogRecord[];
  };
  /** Gives the entries their seqs and appends them. `encoded`: the results of `encode`, in order. */
  append(event: Append, out: MasterEffect[], admitted: Admitted, encoded?: Encoded): void;
  answerConfirmed(read: Read, out: MasterEffect[]): void;
  readonly clients: {
    /** @returns false when the log has no such entry */
    await(wait: EntryWait, out: MasterEffect[]): boolean;
    timeOut(request: number, out: MasterEffect[]): void;
  };
}

/** The client of `request` waits for the entries with the seqs `first` to `seq`. */
interface EntryWait {
  readonly request: number;
  readonly first: number;
  readonly seq: number;
  /** Id of the entry `seq`. */
  readonly id: string;
  readonly writeConcern: WriteConcern;
  readonly versions?: StreamVersions | undefined;
}

/** The step in which a request is decided. */
export interface Moment {
  /** Milliseconds of the core's clock. */
  readonly now: number;
  /** The leadership is null while this node does not lead. */
  readonly leadership: TakesRequests | null;
  readonly out: MasterEffect[];
}

interface Reading {
  readonly event: Append | Await;
  /** The records that were read for it, by index. */
  readonly read: Map<number, LogRecord>;
  /** Its timeout has passed. */
  isExpired: boolean;
  /** Number of truncations of the log when the records were requested. */
  truncations: number;
  /** An entry of the request was in the log when it was first decided. */
  wasKnown: boolean;
  /** Null: the request is decided in one step. */
  draft: Draft | null;
}

/** The requests of clients. Those whose records are being read are kept here. */
export class Admission {
  private readonly readings = new Map<number, Reading>();
  private readonly producers = new Producers();
  private readonly ids: KnownIds;
  private readonly conditions: Conditions;

  constructor(
    private readonly master: Admitting,
    { seqOfId, hadText, headOf }: Pick<KnownIds, 'seqOfId' | 'hadText'> & { readonly headOf: HeadOf },
  ) {
    this.conditions = new Conditions(master, headOf);
    this.ids = {
      seqOfId,
      hadText,
      get firstSeq() {
        return master.first;
      },
      pendingRecord: (id) => master.pendingRecord(id),
      indexOf: (seq) => master.outline.indexOf(seq),
      get reign() {
        return master.epoch.reign;
      },
    };
  }

  ask(event: Append | Await, moment: Moment): void {
    if (event.type === 'append' && event.separate === true) return this.takePrefix(event, moment);
    const takesSteps = event.type === 'append' && sliceEnd(event.entries, 0) < event.entries.length;
    this.decide(readingOf(event, takesSteps ? new Draft(this.master) : null), moment);
  }

  loaded({ request, records }: Loaded, moment: Moment): void {
    const reading = this.readings.get(request);
    if (reading === undefined) return;
    this.readings.delete(request);
    if (records === null) return answer(request, { outcome: 'unreadable' }, moment);
    // After a truncation, other records may have the indexes of those that were read.
    if (reading.truncations !== this.master.truncations) reading.read.clear();
    else for (const record of records) reading.read.set(record.index, record);
    if (reading.draft?.isCurrent === false) reading.draft = new Draft(this.master);
    this.decide(reading, moment);
  }

  /** @returns true when the request's records were being read, so no leadership knows the request */
  giveUp({ request, why }: GiveUp): boolean {
    const reading = this.readings.get(request);
    if (reading === undefined) return false;
    if (why === 'gone') this.readings.delete(request);
    else reading.isExpired = true;
    return true;
  }

  /** This master stops: requests whose records are being read are answered now. */
  end(moment: Moment): void {
    for (const { event } of this.readings.values()) this.refuseWait(event.request, moment);
    this.readings.clear();
  }

  private takePrefix(run: Append, moment: Moment): void {
    const { request, entries } = run;
    const admitted = this.conditions.checkPrefix(entries, this.sharingOf(entries));
    const count = Math.max(admitted.versions.length, 1);
    const event = count === entries.length ? run : { ...run, entries: entries.slice(0, count) };
    if (event !== run) moment.out.push({ do: 'took', request, count });
    const reading = readingOf(event, null);
    if (admitted.versions.length === 0) return this.decide(reading, moment);
    const rejection = this.rejectionOf(event, this.admitOrder(event, reading), moment.now);
    this.append(event, reading, rejection ?? admitted, moment);
  }

  /** Tells of each entry in turn whether it can share an outcome with those before it, conditions aside. */
  private sharingOf(entries: readonly NewEntry[]): (entry: NewEntry, at: number) => boolean {
    // The store of a master that stops may be closed already.
    const end = this.master.isStopping ? 0 : sliceEnd(entries, 0);
    const ids = new Set<string>();
    return (entry, at) =>
      at < end &&
      // A refusal says `stored` by whether there is an id, so all have one, each its own, or none has.
      (entry.id === null ? ids.size === 0 : ids.add(entry.id).size === at + 1) &&
      this.master.sizeLimit.takes(entry, entries.length) &&
      isNew(entry, this.knownIds);
  }

  /** Whether the append keeps its producer's order. After a reading, later entries may be in the log. */
  private admitOrder({ order }: Append, { wasKnown }: Reading): boolean {
    return order === undefined || (!wasKnown && this.producers.admit(order, this.history));
  }

  private decide(reading: Reading, moment: Moment): void {
    const { event } = reading;
    if (event.type === 'append') this.decideAppend(event, reading, moment);
    else if (!this.refuseConcern(event, {}, moment)) this.decideAwait(event, reading, moment);
  }

  /** @returns true when the write concern exceeds the number of nodes, and the request was answered */
  private refuseConcern(event: Append | Await, fate: { readonly stored?: true }, moment: Moment): boolean {
    const unsatisfiable = this.master.unsatisfiable(event.writeConcern);
    if (unsatisfiable !== null) this.reject(event, { outcome: 'unsatisfiable', ...unsatisfiable, ...fate }, moment);
    return unsatisfiable !== null;
  }

  private decideAppend(event: Append, reading: Reading, moment: Moment): void {
    const { request, entries } = event;
    // The store may be closed already.
    if (this.master.isStopping && hasIds(event)) return this.refuseWait(request, moment);
    const drafted = reading.draft === null ? null : this.advance(event, reading.draft, reading.read, moment);
    if (drafted === 'paused') return this.pause(reading, [], moment);
    const isInOrder = this.admitOrder(event, reading);
    const verdict = drafted ?? judge(entries, this.knownIds, reading.read);
    if (verdict.is !== 'new') this.recordNotAppended(event, verdict.is === 'unreadable');
    switch (verdict.is) {
      case 'new':
        return this.append(event, reading, this.verdictIfNew(event, isInOrder, moment.now), moment);
      case 'repeat': {
        const { first, last, versions } = verdict;
        if (this.refuseConcern(event, { stored: true }, moment)) return undefined;
        return this.wait(reading, { first: first.seq, seq: last.seq, id: last.id, versions }, moment);
      }
      case 'trimmed': {
        const { first, last, compared } = verdict;
        const entries = { first: first.seq, seq: last.seq, id: last.id };
        return answer(request, { outcome: 'trimmed', ...entries, compared }, moment);
      }
      case 'unfinished':
        return this.load(reading, [], moment);
      case 'unread':
        return this.load(reading, verdict.indexes, moment);
      case 'unreadable':
        return answer(request, { outcome: 'unreadable' }, moment);
      case 'id-conflict':
      case 'id-reserved':
      case 'ids-known':
        return this.reject(event, this.answerToClash(event, verdict, moment.now), moment);
    }
  }

  /**
   * Works on the next slice of a large append. While it may still be new, the result is `paused`: the append
   * takes its position among its producer's requests only in the step that appends it.
   */
  private advance(event: Append, draft: Draft, read: Reading['read'], moment: Moment): Verdict | 'paused' {
    const { entries } = event;
    const { findings, records } = draft;
    if (findings.count < entries.length) {
      const verdict = judge(entries, this.knownIds, read, findings);
      if (verdict.is !== 'unread') read.clear();
      return verdict.is === 'new' || (verdict.is === 'unfinished' && findings.areNew) ? 'paused' : verdict;
    }
    if (draft.versions === null) {
      const verdict = this.verdictIfNew(event, true, moment.now);
      if (verdict.outcome !== 'admitted') return { is: 'new' };
      draft.versions = verdict.versions;
      return 'paused';
    }
    if (moment.leadership === null || records.length === entries.length) return { is: 'new' };
    const slice = { start: records.length, end: sliceEnd(entries, records.length) };
    draft.add(moment.leadership.entries.encode(event, draft.versions, slice), entries);
    return 'paused';
  }

  /** Answers a request that appends nothing. Clients do not retry a final answer, so none may be stale. */
  private reject(event: Append | Await, outcome: AppendAnswer, moment: Moment, isExpired = false): void {
    const { master } = this;
    const { now, leadership, out } = moment;
    const { request } = event;
    if (!mayBeStale(outcome, master.commit)) return answer(request, outcome, moment);
    const fate = event.type === 'append' && hasIds(event) ? ({ stored: 'unknown' } as const) : {};
    const canConfirm = master.isAuthoritative && master.hasVoters && !master.isStopping;
    const refusal = canConfirm ? null : master.refusal(now);
    if (refusal !== null) return answer(request, { ...refusal, ...fate }, moment);
    const isOrdered = event.type === 'append' && event.order !== undefined && isUnmetCondition(outcome) && !isExpired;
    leadership?.answerConfirmed(
      { result: { do: 'answer', request, answer: outcome }, since: now, fate, isOrdered },
      out,
    );
  }

  private answerToClash({ entries }: Append, clash: Clash, now: number): AppendAnswer {
    const { master } = this;
    const erased = clash.is === 'id-conflict' ? clash.erased : undefined;
    const isCommitted = clash.is !== 'id-reserved' && (erased?.last ?? clash.seq) <= master.commit;
    const canKnow = master.isAuthoritative || (clash.is === 'id-conflict' && isCommitted);
    const refusal = canKnow ? null : master.refusal(now);
    if (refusal !== null) return { ...refusal, stored: 'unknown' };
    if (clash.is === 'id-conflict' && (isCommitted || erased === undefined)) {
      const { is: outcome, ...conflict } = clash;
      return { outcome, ...conflict };
    }
    const { lines } = clash;
    if (clash.is === 'id-reserved') return { outcome: clash.is, lines };
    const idsFrom = master.outline.idsFromAt(master.outline.lastIndex);
    if (isCommitted)
      return { outcome: 'ids-known', lines, ...(mayHaveExpired(entries, lines, idsFrom) && { idsFrom }) };
    const detail = 'Some of the lines are in the log but not committed yet. Retry the whole request.';
    return { ...refused('ids-pending', detail, master.situation(now)), stored: 'unknown' };
  }

  /** @param isRetried the producer will send it again, so its later entries have to wait */
  private recordNotAppended({ order }: Append, isRetried: boolean): void {
    if (order !== undefined && (isRetried || order.isFailStop)) this.producers.interrupt(order);
  }

  private get history(): string {
    return `${this.master.epoch.reign}/${this.master.truncations}`;
  }

  private decideAwait(event: Await, reading: Reading, moment: Moment): void {
    const { request, seq } = event;
    const index = seq > this.master.head || seq < this.master.first ? null : this.master.outline.indexOf(seq);
    const refusal = index === null && !this.master.isAuthoritative ? this.master.refusal(moment.now) : null;
    if (index === null) return answer(request, refusal ?? { outcome: 'no-such-entry' }, moment);
    const record = reading.read.get(index);
    if (record === undefined) return this.load(reading, [index], moment);
    this.wait(reading, { first: seq, seq, id: record.id ?? '' }, moment);
  }

  private append(event: Append, reading: Reading, verdict: Admitted | AppendAnswer, moment: Moment): void {
    const { wasKnown, isExpired, draft } = reading;
    const { leadership, out } = moment;
    const { request } = event;
    if (verdict.outcome !== 'admitted') {
      const { outcome } = verdict;
      this.recordNotAppended(event, outcome === 'refused' || outcome === 'unreadable');
      // An entry that was in this log before, and is not now, may be in another node's log.
      const isUnknown = wasKnown || (!this.master.isAuthoritative && hasIds(event));
      const saysStored = verdict.outcome === 'refused' || isUnmetCondition(verdict);
      return this.reject(
        event,
        isUnknown && saysStored ? { ...verdict, stored: 'unknown' } : verdict,
        moment,
        isExpired,
      );
    }
    // The driver promises no `flush` for the step in which a reading ends.
    const isResumed = wasKnown || draft !== null;
    leadership?.append(isResumed ? { ...event, deferFlush: false } : event, out, verdict, draft ?? undefined);
    if (isExpired) leadership?.clients.timeOut(request, out);
  }

  /** What becomes of the append if all of its ids are new. */
  private verdictIfNew(event: Append, isInOrder: boolean, now: number): Admitted | AppendAnswer {
    return this.rejectionOf(event, isInOrder, now) ?? this.conditions.check(event);
  }

  /** Why these new entries are not appended, whatever their conditions; null: no reason. */
  private rejectionOf(event: Append, isInOrder: boolean, now: number): AppendAnswer | null {
    const { master } = this;
    const unsatisfiable = master.unsatisfiable(event.writeConcern);
    if (unsatisfiable !== null) return { outcome: 'unsatisfiable', ...unsatisfiable };
    const lines = master.sizeLimit.tooLarge(event.entries);
    if (lines.length > 0) return { outcome: 'too-large', lines, bytesMax: master.sizeLimit.bytesMax };
    if (hasTooManyStreams(event)) return { outcome: 'too-many-streams' };
    return (
      master.refusal(now, event.entries) ?? historyRefusal(event, master, now) ?? this.orderRefusal(isInOrder, now)
    );
  }

  private orderRefusal(isInOrder: boolean, now: number): Refused | null {
    const { master } = this;
    if (isInOrder) return null;
    return refused('out-of-order', 'An earlier append of this producer has not been accepted.', master.situation(now));
  }

  private wait(
    { event, isExpired }: Reading,
    entries: Omit<EntryWait, 'request' | 'writeConcern'>,
    moment: Moment,
  ): void {
    const { request, writeConcern } = event;
    const { leadership, out } = moment;
    if (this.master.isStopping || leadership?.clients.await({ request, writeConcern, ...entries }, out) !== true)
      return this.refuseWait(request, moment);
    if (isExpired) leadership.clients.timeOut(request, out);
  }

  private refuseWait(request: number, moment: Moment): void {
    const { now } = moment;
    const refusal =
      this.master.refusal(now) ??
      refused('recovering', 'The entry is no longer in the log.', this.master.situation(now));
    answer(request, { ...refusal, stored: 'unknown' }, moment);
  }

  private load(reading: Reading, indexes: readonly number[], moment: Moment): void {
    reading.wasKnown = true;
    this.pause(reading, indexes, moment);
  }

  private pause(reading: Reading, indexes: readonly number[], { out }: Moment): void {
    const { request } = reading.event;
    reading.truncations = this.master.truncations;
    this.readings.set(request, reading);
    out.push({ do: 'load', request, indexes });
  }

  /** The sources in which ids are looked up. */
  get knownIds(): KnownIds {
    return this.ids;
  }
}

function readingOf(event: Append | Await, draft: Draft | null): Reading {
  return { event, read: new Map(), truncations: 0, isExpired: false, wasKnown: false, draft };
}

/** Whether the answer is final, and a later master's log could give another. */
function mayBeStale(outcome: AppendAnswer, commit: number): boolean {
  if (outcome.outcome === 'id-conflict') return outcome.seq > commit;
  return isUnmetCondition(outcome) || ['ids-known', 'id-reserved', 'unsatisfiable'].includes(outcome.outcome);
}

function hasIds({ entries }: Append): boolean {
  return entries.some(({ id }) => id !== null);
}

function answer(request: number, outcome: AppendAnswer, { out }: Moment): void {
  out.push({ do: 'answer', request, answer: outcome });
}
