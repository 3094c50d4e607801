/**
 * Decides whether a client's append adds new entries, waits for entries that are already in the log, or is
 * rejected. master.ts also passes in each `await`, with which a client waits until more nodes hold an
 * existing entry.
 *
 *     append ─▶ idempotency.ts: are its ids known?
 *                 ├─ new ─▶ availability.ts ─▶ history.ts ─▶ producers.ts ─▶ conditions.ts ─▶ append
 *                 ├─ a repeat ─▶ wait for the write concern (leadership/waiting-clients.ts)
 *                 ├─ trimmed, conflicting, reserved or partly known ─▶ answer
 *                 └─ stored records must be compared ─▶ pause, and decide again
 *
 * The ids are checked first, because a repeat needs no space and no seq, and because every refusal says
 * whether an earlier attempt stored the entry. A node that may have been replaced as the master cannot know
 * that, so it refuses an append that has an id with `stored: 'unknown'`.
 *
 * The core does no I/O. A request that needs stored records is therefore *paused*: the core emits `load`, and
 * decides the request again when the driver reports `loaded`. A large append also pauses between its slices
 * (draft.ts), with a `load` of no records.
 *
 * The leadership may end during a pause. The request is not answered then, but is decided when it resumes.
 * If it had found its entry in the log before the pause, a refusal says `stored: 'unknown'`, because the next
 * leader may keep or truncate that entry.
 *
 * Independent appends may share one event (`separate`), which is much cheaper than an event for each.
 * `takePrefix` decides as many of them as have the same outcome, and the driver submits the rest again.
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

/** The facts about the master that a decision needs. `MasterView` (view.ts) provides them. */
export interface Admitting extends LogEnd {
  readonly epoch: EpochId;
  /** The seq of the first entry that has not been trimmed. */
  readonly first: number;
  /** This node leads, and has no sign that another node may have replaced it. */
  readonly isAuthoritative: boolean;
  /**
   * False if this node leads but too few voters are up to commit an entry. Always true with
   * QUORUM_APPEND=false.
   */
  readonly hasEnoughVoters: boolean;
  readonly isStopping: boolean;
  readonly sizeLimit: SizeLimit;
  /** Returns the record with this id if it is in the log but not durable yet, and null otherwise. */
  pendingRecord(id: string): LogRecord | null;
  /** Returns the required acks and the number of nodes if there are too few nodes, and null otherwise. */
  unsatisfiable(writeConcern: WriteConcern): { readonly w: number; readonly nodes: number } | null;
  /** Returns the reason why appends are refused now, or null if they are accepted (availability.ts). */
  refusal(now: number, entries?: Append['entries']): Refused | null;
  situation(now: number): Situation;
}

/** The part of `Leadership` (leadership/leadership.ts) that admission uses. */
interface TakesRequests {
  readonly entries: {
    /**
     * Returns the records that the entries from `start` to `end` (exclusive) would become, without appending
     * them.
     */
    encode(event: Append, versions: Admitted['versions'], slice: { start: number; end: number }): readonly LogRecord[];
  };
  /**
   * Gives the entries their seqs and appends them. `encoded` holds the results of earlier `encode` calls, in
   * order.
   */
  append(event: Append, out: MasterEffect[], admitted: Admitted, encoded?: Encoded): void;
  answerConfirmed(read: Read, out: MasterEffect[]): void;
  readonly clients: {
    /** Lets the client wait for its write concern. Returns false if the log has no such entry. */
    await(wait: EntryWait, out: MasterEffect[]): boolean;
    timeOut(request: number, out: MasterEffect[]): void;
  };
}

/** A request that waits for the write concern of the entries with the seqs `first` to `seq`. */
interface EntryWait {
  readonly request: number;
  readonly first: number;
  readonly seq: number;
  /** The id of the last entry. */
  readonly id: string;
  readonly writeConcern: WriteConcern;
  readonly versions?: StreamVersions | undefined;
}

/** The step of the state machine in which a request is decided. */
export interface AdmissionStep {
  /** The time of the core's monotonic clock, in milliseconds. */
  readonly now: number;
  /** The current leadership, or null while this node does not lead. */
  readonly leadership: TakesRequests | null;
  readonly out: MasterEffect[];
}

/** A request that has not been decided yet, with the state that it keeps across pauses. */
interface Undecided {
  readonly event: Append | Await;
  /** The records that have been loaded for the request, by index. */
  readonly read: Map<number, LogRecord>;
  /**
   * The timeout passed during a pause. It takes effect after the decision, so that the answer can name the
   * entry.
   */
  isExpired: boolean;
  /** The log's truncation count at the start of the last pause. */
  truncations: number;
  /**
   * An earlier step found an entry of the request in the log. A truncation may have removed that entry since.
   */
  wasKnown: boolean;
  /** The work done so far on a large append, or null if the request fits into one slice. */
  draft: Draft | null;
}

/** Decides the requests of clients, and keeps those that are paused. */
export class Admission {
  private readonly paused = new Map<number, Undecided>();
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

  /** Takes a new request. */
  ask(event: Append | Await, step: AdmissionStep): void {
    if (event.type === 'append' && event.separate === true) return this.takePrefix(event, step);
    const isLarge = event.type === 'append' && sliceEnd(event.entries, 0) < event.entries.length;
    this.decide(undecidedOf(event, isLarge ? new Draft(this.master) : null), step);
  }

  /** Resumes a paused request, and decides it against the log as it is now. */
  loaded({ request, records }: Loaded, step: AdmissionStep): void {
    const undecided = this.paused.get(request);
    if (undecided === undefined) return;
    this.paused.delete(request);
    if (records === null) return answer(request, { outcome: 'unreadable' }, step);
    // After a truncation, these indexes may belong to other records, so the records are loaded again.
    if (undecided.truncations !== this.master.truncations) undecided.read.clear();
    else for (const record of records) undecided.read.set(record.index, record);
    // The work on a large append starts over if the log has changed under it. For example, another append may
    // have taken its ids or its seqs during the pause.
    if (undecided.draft?.isCurrent === false) undecided.draft = new Draft(this.master);
    this.decide(undecided, step);
  }

  /**
   * Handles a client's timeout or disconnect.
   * @returns false if the request is not paused, in which case the caller passes the event on to the leader
   */
  giveUp({ request, why }: GiveUp): boolean {
    const undecided = this.paused.get(request);
    if (undecided === undefined) return false;
    if (why === 'gone') this.paused.delete(request);
    else undecided.isExpired = true;
    return true;
  }

  /** Refuses all paused requests, because this master is shutting down. */
  end(step: AdmissionStep): void {
    for (const { event } of this.paused.values()) this.refuseMaybeStored(event.request, step);
    this.paused.clear();
  }

  /**
   * Decides the longest prefix of independent appends that are new and meet their conditions. If even the
   * first entry does not qualify, that entry is decided alone.
   *
   * One outcome fits the whole prefix: its entries have the same write concern, pass the same availability
   * check, and become durable together.
   */
  private takePrefix(batch: Append, step: AdmissionStep): void {
    const { request, entries } = batch;
    const admitted = this.conditions.checkPrefix(entries, this.maySharePredicate(entries));
    const count = Math.max(admitted.versions.length, 1);
    const event = count === entries.length ? batch : { ...batch, entries: entries.slice(0, count) };
    // `took` tells the driver that it must submit the entries after the first `count` again.
    if (event !== batch) step.out.push({ do: 'took', request, count });
    const undecided = undecidedOf(event, null);
    if (admitted.versions.length === 0) return this.decide(undecided, step);
    const rejection = this.rejectionOf(event, this.admitOrder(event, undecided), step.now);
    this.append(event, undecided, rejection ?? admitted, step);
  }

  /**
   * Returns a predicate that says whether an entry can share the outcome of the entries before it, apart from
   * its conditions. The predicate remembers the ids, so it must be called once for each entry, in order.
   */
  private maySharePredicate(entries: readonly NewEntry[]): (entry: NewEntry, at: number) => boolean {
    // During a shutdown the store may already be closed, so no id is looked up.
    const end = this.master.isStopping ? 0 : sliceEnd(entries, 0);
    const ids = new Set<string>();
    // The `stored` field of a refusal depends on whether the entry has an id. So either all entries of the
    // prefix have distinct ids, or none has an id.
    const hasAllIdsOrNone = ({ id }: NewEntry, count: number): boolean =>
      id === null ? ids.size === 0 : ids.add(id).size === count;
    return (entry, at) =>
      at < end &&
      hasAllIdsOrNone(entry, at + 1) &&
      this.master.sizeLimit.takes(entry, entries.length) &&
      isNew(entry, this.knownIds);
  }

  /**
   * Records the append in the table of producers (producers.ts), and returns whether it keeps its producer's
   * order. A *producer* is a client that sends appends without waiting for the earlier answers. In `order`,
   * it numbers each request and names the request's predecessor, which must have been accepted first.
   *
   * An append that was paused as a possible repeat (`wasKnown`) counts as out of order. Later entries of its
   * producer may have been appended during the pause.
   */
  private admitOrder({ order }: Append, { wasKnown }: Undecided): boolean {
    return order === undefined || (!wasKnown && this.producers.admit(order, this.history));
  }

  private decide(undecided: Undecided, step: AdmissionStep): void {
    const { event } = undecided;
    if (event.type === 'append') this.decideAppend(event, undecided, step);
    else if (!this.refuseConcern(event, {}, step)) this.decideAwait(event, undecided, step);
  }

  /**
   * Rejects the request if its write concern exceeds the number of nodes, and returns whether it was
   * rejected.
   * @param storedField Has `stored: true` if the answer should say that an earlier attempt stored the
   * entries.
   */
  private refuseConcern(event: Append | Await, storedField: { readonly stored?: true }, step: AdmissionStep): boolean {
    const unsatisfiable = this.master.unsatisfiable(event.writeConcern);
    if (unsatisfiable !== null)
      this.reject(event, { outcome: 'unsatisfiable', ...unsatisfiable, ...storedField }, step);
    return unsatisfiable !== null;
  }

  private decideAppend(event: Append, undecided: Undecided, step: AdmissionStep): void {
    const { request, entries } = event;
    // During a shutdown the store may already be closed, so the ids cannot be looked up.
    if (this.master.isStopping && hasIds(event)) return this.refuseMaybeStored(request, step);
    const drafted = undecided.draft === null ? null : this.advance(event, undecided.draft, undecided.read, step);
    if (drafted === 'paused') return this.pause(undecided, [], step);
    const isInOrder = this.admitOrder(event, undecided);
    const verdict = drafted ?? judge(entries, this.knownIds, undecided.read);
    if (verdict.is !== 'new') this.recordNotAppended(event, verdict.is === 'unreadable');
    switch (verdict.is) {
      case 'new':
        return this.append(event, undecided, this.verdictIfNew(event, isInOrder, step.now), step);
      case 'repeat': {
        const { first, last, versions } = verdict;
        if (this.refuseConcern(event, { stored: true }, step)) return undefined;
        return this.wait(undecided, { first: first.seq, seq: last.seq, id: last.id, versions }, step);
      }
      case 'trimmed': {
        const { first, last, compared } = verdict;
        const range = { first: first.seq, seq: last.seq, id: last.id };
        return answer(request, { outcome: 'trimmed', ...range, compared }, step);
      }
      case 'unfinished':
        // This large append has an id that is not new. It pauses before the next slice of ids is looked up.
        return this.pauseAsKnown(undecided, [], step);
      case 'unread':
        return this.pauseAsKnown(undecided, verdict.indexes, step);
      case 'unreadable':
        return answer(request, { outcome: 'unreadable' }, step);
      case 'id-conflict':
      case 'id-reserved':
      case 'ids-known':
        return this.reject(event, this.answerToClash(event, verdict, step.now), step);
    }
  }

  /**
   * Does the next piece of work on a large append: it looks up a slice of ids, checks the conditions, or
   * encodes a slice of entries.
   *
   * Returns `paused` while work remains on an append that may still be new. The caller then skips
   * `admitOrder`, because the append takes its place among its producer's requests only in the step that
   * appends it.
   */
  private advance(event: Append, draft: Draft, read: Undecided['read'], step: AdmissionStep): Verdict | 'paused' {
    const { entries } = event;
    const { findings, records } = draft;
    if (findings.count < entries.length) {
      const verdict = judge(entries, this.knownIds, read, findings);
      // The loaded records belong to one slice. They are kept only while that slice waits for more records.
      if (verdict.is !== 'unread') read.clear();
      const isNewSoFar = verdict.is === 'new' || (verdict.is === 'unfinished' && findings.areNew);
      return isNewSoFar ? 'paused' : verdict;
    }
    if (draft.versions === null) {
      // The producer's order is checked later, in the step that appends the entries.
      const verdict = this.verdictIfNew(event, true, step.now);
      // The ids are new, but the append is rejected. The caller repeats the check and sends the answer.
      if (verdict.outcome !== 'admitted') return { is: 'new' };
      draft.versions = verdict.versions;
      return 'paused';
    }
    if (step.leadership === null || records.length === entries.length) return { is: 'new' };
    const slice = { start: records.length, end: sliceEnd(entries, records.length) };
    draft.add(step.leadership.entries.encode(event, draft.versions, slice), entries);
    return 'paused';
  }

  /**
   * Answers a request that appends nothing.
   *
   * Clients do not retry after a final answer, such as a conflict, so a master that has been replaced must
   * not give one from its stale log. An answer that could be stale therefore waits for a read round
   * (leadership/read-rounds.ts). If no majority answers within UNHEALTHY_AFTER_MS, the client gets 503, even
   * if its `timeoutMs` is shorter.
   */
  private reject(event: Append | Await, outcome: AppendAnswer, step: AdmissionStep, isExpired = false): void {
    const { master } = this;
    const { now, leadership, out } = step;
    const { request } = event;
    if (!mayBeStale(outcome, master.commit)) return answer(request, outcome, step);
    const storedField = event.type === 'append' && hasIds(event) ? ({ stored: 'unknown' } as const) : {};
    const canConfirm = master.isAuthoritative && master.hasEnoughVoters && !master.isStopping;
    const refusal = canConfirm ? null : master.refusal(now);
    if (refusal !== null) return answer(request, { ...refusal, ...storedField }, step);
    // A request is normally refused if its read round times out. The producer would then retry, and the retry
    // could land behind its later appends. So an ordered append with an unmet condition waits for the round
    // until its client gives up.
    const hasNoDeadline =
      event.type === 'append' && event.order !== undefined && isUnmetCondition(outcome) && !isExpired;
    leadership?.answerConfirmed(
      { result: { do: 'answer', request, answer: outcome }, since: now, fate: storedField, isOrdered: hasNoDeadline },
      out,
    );
  }

  /**
   * Returns the answer to an append whose ids conflict, are reserved, or are only partly known. An id is
   * *reserved* if it has the form of the ids that this leadership generates, so that a later entry may get
   * it.
   */
  private answerToClash({ entries }: Append, clash: Clash, now: number): AppendAnswer {
    const { master } = this;
    // If the append may be a retry of entries that were erased since, `erased` holds their seqs. An import or
    // an update takes such a conflict as proof that its entries are stored. So until those entries are
    // committed, the answer is `ids-pending` instead.
    const erased = clash.is === 'id-conflict' ? clash.erased : undefined;
    const isCommitted = clash.is !== 'id-reserved' && (erased?.last ?? clash.seq) <= master.commit;
    // A conflict with a committed entry holds under every master, so even a replaced master may report it.
    const canKnow = master.isAuthoritative || (clash.is === 'id-conflict' && isCommitted);
    const refusal = canKnow ? null : master.refusal(now);
    if (refusal !== null) return { ...refusal, stored: 'unknown' };
    if (clash.is === 'id-conflict' && (isCommitted || erased === undefined)) {
      const { is: outcome, ...conflict } = clash;
      return { outcome, ...conflict };
    }
    const { lines } = clash;
    if (clash.is === 'id-reserved') return { outcome: clash.is, lines };
    // The ids of the entries before the seq `idsFrom` have expired. The answer names that seq if some lines
    // may look new only for this reason.
    const idsFrom = master.outline.idsFromAt(master.outline.lastIndex);
    if (isCommitted)
      return { outcome: 'ids-known', lines, ...(mayHaveExpired(entries, lines, idsFrom) && { idsFrom }) };
    // The known entries may still be truncated, so the client must not conclude that they are stored.
    const detail = 'Some of the lines are in the log but not committed yet. Retry the whole request.';
    return { ...refused('ids-pending', detail, master.situation(now)), stored: 'unknown' };
  }

  /**
   * Records that an append added no entries. The later requests of its producer are then refused if this
   * request is fail-stop, or if the producer will send it again (`isRetried`).
   */
  private recordNotAppended({ order }: Append, isRetried: boolean): void {
    if (order !== undefined && (isRetried || order.isFailStop)) this.producers.interrupt(order);
  }

  /**
   * A key that changes with each new epoch and each truncation, when accepted entries may have left the log.
   */
  private get history(): string {
    return `${this.master.epoch.reign}/${this.master.truncations}`;
  }

  private decideAwait(event: Await, undecided: Undecided, step: AdmissionStep): void {
    const { request, seq } = event;
    const index = seq > this.master.head || seq < this.master.first ? null : this.master.outline.indexOf(seq);
    const refusal = index === null && !this.master.isAuthoritative ? this.master.refusal(step.now) : null;
    if (index === null) return answer(request, refusal ?? { outcome: 'no-such-entry' }, step);
    // The answer names the entry's id, so the record has to be loaded.
    const record = undecided.read.get(index);
    if (record === undefined) return this.pauseAsKnown(undecided, [index], step);
    this.wait(undecided, { first: seq, seq, id: record.id ?? '' }, step);
  }

  /** Appends entries whose ids are new, or rejects them if `verdict` says so. */
  private append(event: Append, undecided: Undecided, verdict: Admitted | AppendAnswer, step: AdmissionStep): void {
    const { wasKnown, isExpired, draft } = undecided;
    const { leadership, out } = step;
    const { request } = event;
    if (verdict.outcome !== 'admitted') {
      const { outcome } = verdict;
      this.recordNotAppended(event, outcome === 'refused' || outcome === 'unreadable');
      // An entry that has been truncated here may still be in another node's log. And if another master has
      // been elected, an earlier attempt may have stored the entry there.
      const isUnknown = wasKnown || (!this.master.isAuthoritative && hasIds(event));
      const hasStoredField = verdict.outcome === 'refused' || isUnmetCondition(verdict);
      return this.reject(
        event,
        isUnknown && hasStoredField ? { ...verdict, stored: 'unknown' } : verdict,
        step,
        isExpired,
      );
    }
    // With `deferFlush`, the write waits for the driver's `flush`, so that several appends share a sync. The
    // driver sends no `flush` after a `loaded` event, so a resumed append must not defer its write.
    const isResumed = wasKnown || draft !== null;
    leadership?.append(isResumed ? { ...event, deferFlush: false } : event, out, verdict, draft ?? undefined);
    if (isExpired) leadership?.clients.timeOut(request, out);
  }

  /** Returns whether the append is admitted or rejected, assuming that all of its ids are new. */
  private verdictIfNew(event: Append, isInOrder: boolean, now: number): Admitted | AppendAnswer {
    return this.rejectionOf(event, isInOrder, now) ?? this.conditions.check(event);
  }

  /**
   * Returns the reason to reject new entries regardless of their conditions, or null if there is none.
   * `historyRefusal` refuses an append that depends on an entry which this log does not hold.
   */
  private rejectionOf(event: Append, isInOrder: boolean, now: number): AppendAnswer | null {
    const { master } = this;
    const unsatisfiable = master.unsatisfiable(event.writeConcern);
    if (unsatisfiable !== null) return { outcome: 'unsatisfiable', ...unsatisfiable };
    if (event.loneSurrogates !== undefined) return { outcome: 'lone-surrogate', found: event.loneSurrogates };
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

  /** Lets the client wait for the write concern of entries that are already in the log. */
  private wait(
    { event, isExpired }: Undecided,
    entries: Omit<EntryWait, 'request' | 'writeConcern'>,
    step: AdmissionStep,
  ): void {
    const { request, writeConcern } = event;
    const { leadership, out } = step;
    if (this.master.isStopping || leadership?.clients.await({ request, writeConcern, ...entries }, out) !== true)
      return this.refuseMaybeStored(request, step);
    if (isExpired) leadership.clients.timeOut(request, out);
  }

  /** Refuses a request whose entries may have been stored by an earlier attempt. */
  private refuseMaybeStored(request: number, step: AdmissionStep): void {
    const { now } = step;
    const refusal =
      this.master.refusal(now) ??
      refused('recovering', 'The entry is no longer in the log.', this.master.situation(now));
    answer(request, { ...refusal, stored: 'unknown' }, step);
  }

  /**
   * Pauses a request that has found one of its entries in the log, and asks the driver for the records at
   * `indexes`.
   */
  private pauseAsKnown(undecided: Undecided, indexes: readonly number[], step: AdmissionStep): void {
    undecided.wasKnown = true;
    this.pause(undecided, indexes, step);
  }

  private pause(undecided: Undecided, indexes: readonly number[], { out }: AdmissionStep): void {
    const { request } = undecided.event;
    undecided.truncations = this.master.truncations;
    this.paused.set(request, undecided);
    out.push({ do: 'load', request, indexes });
  }

  /** The sources in which ids are looked up. */
  get knownIds(): KnownIds {
    return this.ids;
  }
}

function undecidedOf(event: Append | Await, draft: Draft | null): Undecided {
  return { event, read: new Map(), truncations: 0, isExpired: false, wasKnown: false, draft };
}

/** Returns whether the answer is final, although the log of a later master could lead to a different one. */
function mayBeStale(outcome: AppendAnswer, commit: number): boolean {
  if (outcome.outcome === 'id-conflict') return outcome.seq > commit;
  return (
    isUnmetCondition(outcome) ||
    ['ids-known', 'id-reserved', 'unsatisfiable', 'lone-surrogate'].includes(outcome.outcome)
  );
}

function hasIds({ entries }: Append): boolean {
  return entries.some(({ id }) => id !== null);
}

function answer(request: number, outcome: AppendAnswer, { out }: AdmissionStep): void {
  out.push({ do: 'answer', request, answer: outcome });
}
