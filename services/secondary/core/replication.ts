/**
 * Handles the records of a secondary: it appends the batches that continue the log, acks what is durable, and
 * fetches what is missing. secondary.ts calls it.
 *
 * An *ack* is this node's report to the master. To *settle* a delivery is to acknowledge it to the broker. A
 * delivery is settled as soon as its records are durable, buffered or known to be duplicates. If buffered
 * batches stayed unsettled, they could fill the prefetch window and keep the missing batch from arriving.
 *
 * Most methods depend on these conditions:
 *
 * - `matchesMaster`: The log is *synced*, which means that it is known to be a prefix of the current master's
 *   log.
 * - `ballot.follows(message)`: The message has this node's current epoch and reign.
 * - `ballot.isDurable`: The node has saved its epoch and vote. It must not append or ack in a new epoch
 *   before that.
 * - `integrity.agrees`: No conflict with the master's log was found that a truncation cannot resolve. After
 *   such a conflict the log *differs*: the node stops appending, and searches for the first differing
 *   entry.
 * - `trimPoint.isSaved`: The trim point that the master announced is durable, and so in effect. A node that
 *   fetched or consumed before that could show trimmed entries to its readers.
 */
import { BATCH_RECORDS_MAX } from '#protocol/limits';
import { trace } from '#protocol/trace';
import type { MessageOf } from '#protocol/wire/messages';
import type { Source } from './entries/deliveries';
import type { SecondaryEffect, SecondaryEvent } from './events';
import type { SecondaryParts } from './parts';
import type { SecondaryView } from './view';

type Event<Type extends SecondaryEvent['type']> = Extract<SecondaryEvent, { readonly type: Type }>;

/** The methods add their effects to `out`. `now` is in milliseconds of the monotonic clock. */
export class Replication {
  /**
   * The number of batches that fault injection was holding back at the last tick. While there are any, the
   * node does not fetch just because the master's head is ahead.
   */
  heldBackBatches = 0;
  /** The node has caught up, but has not logged `node.ready` yet. */
  private isReadyDue = false;

  constructor(
    private readonly parts: SecondaryParts,
    private readonly view: SecondaryView,
  ) {}

  /**
   * Handles a message from the entries queue. It is settled and dropped if it is no batch, if it belongs to
   * another log, or if this log differs from the master's.
   */
  delivery(now: number, { message, tag, fail }: Event<'delivery'>, out: SecondaryEffect[]): void {
    const { integrity, ballot } = this.parts;
    const { type } = message;
    if (message.type === 'entries' && integrity.agrees && ballot.accepts(message))
      return this.entries(now, message, { tag, fail }, out);
    out.push({ do: 'settle', tag });
    if (type !== 'entries') out.push(trace('warn', 'entries.unexpected-message', { type }));
  }

  /**
   * Handles a delivered or fetched batch, and hands the appended records to the store. A batch of any other
   * epoch than the current one is dropped, and the sender of a stale batch is fenced.
   */
  entries(now: number, batch: MessageOf<'entries'>, source: Source, out: SecondaryEffect[]): void {
    const { ballot, deliveries, log } = this.parts;
    if (ballot.follows(batch)) {
      const isFetched = source.tag === null;
      const appended = this.place(now, batch, isFetched, out);
      if (appended) deliveries.recordAppended(source, log.outline.lastIndex);
      log.flush(out);
      if (appended) return;
    } else if (batch.epoch <= ballot.epoch) this.fence(now, out);
    const settled = deliveries.settleKnown(source, out);
    // The batch may be a redelivery whose first ack was lost, so the ack is repeated. If a write is under
    // way, `stored` acks when that write completes.
    if (settled && log.isIdle) this.ack(out);
  }

  /** Handles a completed write: settles its deliveries, acks its records, and starts the next write. */
  stored({ generation, checksum, random }: Event<'stored'>, out: SecondaryEffect[]): void {
    const { log, deliveries } = this.parts;
    if (log.recordStored(generation, checksum).length === 0) return;
    out.push({ do: 'visible' });
    // Fault injection can simulate an error between the write and the ack. The delivery is then requeued, and
    // this ack is left out.
    const hasInjectedError = deliveries.settleStored(log.durableIndex, random, out);
    if (!hasInjectedError) this.ack(out);
    this.becomeReady(out);
    log.flush(out);
  }

  /**
   * Handles a failed write: drops the unstored records and requeues their deliveries. A fatal failure halts
   * the node instead.
   */
  storeFailed(now: number, event: Event<'storeFailed'>, out: SecondaryEffect[]): void {
    const { log, deliveries, gap } = this.parts;
    if (!log.isCurrent(event.generation)) return;
    const { durableIndex } = log;
    out.push(trace('error', 'store.failed', { fatal: event.fatal, durableIndex, error: event.what }));
    if (event.fatal) {
      out.push({ do: 'halt', why: event.what });
      return;
    }
    log.dropUnstored();
    const backoffMs = deliveries.requeueAll(event.random, out);
    gap.postpone(now + backoffMs);
  }

  /**
   * Handles the answer that the logs diverge: truncates the records that the new master's log lacks, and
   * fetches again from there (KIP-595). A truncation below the commit index is refused, and this node then
   * stops appending.
   */
  diverged(now: number, message: MessageOf<'diverged'>, out: SecondaryEffect[]): void {
    const { ballot, integrity, log, gap } = this.parts;
    if (!ballot.isDurable || !ballot.follows(message)) return;
    // A log that differs is not truncated. The answer only narrows the search for the first differing entry.
    if (!integrity.agrees) return log.isOutdated(message) ? undefined : integrity.recordDiverged(now, message, out);
    // A synced log is a prefix of the master's log, so it has nothing to truncate.
    if (this.view.matchesMaster) return;
    const truncation = log.truncateFor(message, { epoch: message.epoch }, out);
    if (truncation === null) return;
    if (truncation.isRefused) {
      const refused = { ...truncation.facts, commit: log.commitSeq, masterLog: message.log };
      out.push(trace('error', 'log.master-lacks-committed', refused));
      // The search cannot go below an erase record, so it would not find a divergence before that record.
      const firstLacked = log.outline.truncationIndexFor(message) + 1;
      return this.becomeDiffering(
        now,
        firstLacked <= log.outline.erasureAt() ? firstLacked : log.outline.lastIndex,
        out,
      );
    }
    // The truncation counts as progress made by a fetch, so the next fetch is due at once.
    gap.recordProgress(now, true);
  }

  /** Requests a snapshot, because the master has deleted the records that this node needs next. */
  trimmed(message: MessageOf<'trimmed'>, out: SecondaryEffect[]): void {
    const { ballot, integrity, log } = this.parts;
    if (!ballot.isDurable || !ballot.follows(message)) return;
    if (!integrity.agrees) return integrity.recordTrimmed(message.baseIndex);
    // The master would have answered `diverged` if the logs did not match, so its trim point applies here. It
    // is applied first, because a full disk has no space for the snapshot until the trimmed records are
    // deleted.
    log.followTrimPoint(out);
    log.takeSnapshot(message, this.parts.master.queue, out);
  }

  /** Compares the master's running checksum at its announced head with this node's, if both are known. */
  compare(now: number, { headIndex, checksum }: MessageOf<'announce'>, out: SecondaryEffect[]): void {
    const { integrity, log, placement } = this.parts;
    if (!this.view.matchesMaster || !integrity.agrees || headIndex > log.durableIndex) return;
    // A late announcement may describe entries that the master has erased since. This node may have fetched
    // their blanks, and may not have reached the erase record yet.
    if (headIndex < placement.heardCommit) return;
    const ours = log.checksumAt(headIndex);
    if (ours === null || checksum === undefined || ours === checksum) return;
    this.becomeDiffering(now, headIndex, out);
  }

  /** Answers a candidate or master that fetches from this node. */
  fetched(fetch: MessageOf<'fetch'>, to: string | null, out: SecondaryEffect[]): void {
    const { ballot, integrity, log, self } = this.parts;
    if (to === null || !ballot.follows(fetch) || !ballot.isDurable || !integrity.agrees) return;
    const answer = log.answerFetch(fetch, { to, sender: ballot.sender, store: self.store });
    if (answer !== null) out.push(answer);
  }

  /** Checks whether records are missing, and sends a fetch if one is due. It runs after every event. */
  repair(now: number, random: number | null, out: SecondaryEffect[]): void {
    const { session, master, ballot, integrity, placement, log, gap, counters } = this.parts;
    const { matchesMaster, isRemoved } = this.view;
    const isFollowing = session.connected && !session.lockedOut && master.isKnown && ballot.isDurable && !isRemoved;
    const isBehind = master.headIndex > log.outline.lastIndex && this.heldBackBatches === 0;
    const isIncomplete = !matchesMaster || !placement.buffer.isEmpty || isBehind;
    // `session.paused` is an injected fault, during which the node takes no batches.
    const hasGap = isFollowing && !session.paused && integrity.agrees && isIncomplete;
    const opened = gap.observe(now, { hasGap, urgent: !matchesMaster });
    if (opened && matchesMaster) counters.gaps += 1;
    if (gap.isDue(now) && log.trimPoint.isSaved) this.fetch(now, random ?? 0.5, out);
  }

  /** Starts to consume the entries queue, once the log is synced and the master is known. */
  consume(out: SecondaryEffect[]): void {
    const { master, integrity, session, log } = this.parts;
    const { matchesMaster, isRemoved } = this.view;
    if (matchesMaster && master.isKnown && integrity.agrees && !isRemoved && log.trimPoint.isSaved)
      session.consume(out);
  }

  /** Checks whether the node has caught up with the master, and logs `node.ready` once it is ready. */
  becomeReady(out: SecondaryEffect[]): void {
    const { applied, matchesMaster } = this.view;
    const { log, master } = this.parts;
    // The node has caught up once it holds the head that the master first announced after the node connected.
    // A new epoch replaces that target only if the node has not reached it yet. `reaches` returns true only
    // in the call that finds the target reached, so `isReadyDue` remembers the result.
    if (matchesMaster && log.trimPoint.isSaved && master.reaches(applied, log.durableIndex)) this.isReadyDue = true;
    if (!this.isReadyDue || !this.view.ready) return;
    this.isReadyDue = false;
    out.push(trace('info', 'node.ready', { applied }));
  }

  /** Sends a heartbeat to the queue `to`, which is the master's queue by default. */
  heartbeat(out: SecondaryEffect[], to?: string | null): void {
    const { ackedIndex, differsAt } = this.view;
    this.parts.reporter.heartbeat(ackedIndex, differsAt, out, to);
  }

  /** Tells the sender of a stale message the current epoch with a heartbeat, at most once per interval. */
  fence(now: number, out: SecondaryEffect[], to?: string | null): void {
    const { counters, session, reporter } = this.parts;
    counters.staleEpoch += 1;
    if (session.connected && reporter.isFenceDue(now)) this.heartbeat(out, to);
  }

  /**
   * Appends or buffers a batch, and returns true if records were appended. The first batch of an epoch that
   * continues this log shows that the logs match, and makes the log synced.
   */
  private place(now: number, batch: MessageOf<'entries'>, fetched: boolean, out: SecondaryEffect[]): boolean {
    const { placement, ballot, log, gap } = this.parts;
    const isFirstMatch = !placement.matchesMaster && ballot.isDurable && log.isFollowedBy(batch);
    if (isFirstMatch) this.becomeSynced(out);
    const appended = placement.place(batch, out);
    // The first answer of an epoch counts as progress even if it is empty. The master may have written and
    // announced its `epoch` record after that answer, and the fetch of that record should not wait for a
    // backoff.
    if (appended || isFirstMatch) gap.recordProgress(now, fetched);
    else if (batch.records.length === 0 && log.isFollowedBy(batch)) gap.recordProbed(now);
    return appended;
  }

  private becomeSynced(out: SecondaryEffect[]): void {
    const { placement, ballot, log } = this.parts;
    placement.becomeSynced();
    out.push(trace('info', 'log.synced', { epoch: ballot.epoch, log: `${log.outline}` }));
    this.ack(out);
    this.consume(out);
  }

  private becomeDiffering(now: number, index: number, out: SecondaryEffect[]): void {
    this.parts.session.stop(out);
    this.parts.integrity.becomeDiffering(now, index, out);
  }

  private ack(out: SecondaryEffect[]): void {
    const { ballot, reporter, session, placement, integrity } = this.parts;
    const { matchesMaster, ackedIndex } = this.view;
    if (!matchesMaster || !session.connected || !ballot.isDurable) return;
    // A node whose log differs acks index 0.
    if (integrity.agrees) placement.recordAck(ackedIndex);
    reporter.ack(ackedIndex, out);
  }

  private fetch(now: number, random: number, out: SecondaryEffect[]): void {
    const { gap, counters, log, reporter } = this.parts;
    // The missing records may still be on a slow link, and fetching them again would add to the load. A
    // *probe* is a fetch for no records. Its answer takes the same path, so it shows whether they were lost.
    const isProbe = gap.recordFetch(now, random) === 'probe';
    const { lastIndex, lastEpoch, lastReign } = log.outline;
    const range = { from: lastIndex + 1, lastEpoch, lastReign, limit: BATCH_RECORDS_MAX };
    if (isProbe) return reporter.fetch({ ...range, probe: true }, out);
    counters.fetches += 1;
    reporter.fetch(range, out);
    out.push(trace('debug', 'fetch.sent', range));
  }
}
