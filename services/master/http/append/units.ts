/**
 * Collects the units of an append request, and numbers them from 0. A unit is a single entry or an atomic
 * bulk append.
 *
 * A unit that is refused here gets its problem at once, and never reaches the core. The valid units are
 * grouped into *runs*, which the master submits to the core. A run is one bulk append, or consecutive single
 * entries with the same parameters.
 */

import { PROBLEM_KINDS, type Problem } from '#http/problem';
import { MAYBE_STORED_BEFORE } from '#http/refusal';
import { messageTooLarge } from '#master/appends/answer';
import { loneSurrogatesIn } from '#master/appends/lone-surrogates';
import type { Single, UnitParams } from '#master/appends/request';
import type { UnitRun } from '#master/core/append';
import type { Sliced } from '#master/requests/scheduler';
import { contentLength, messageBytesMaxOf, type NewEntry } from '#protocol/entry';
import { type BulkLines, isLarger } from './bulk-request';
import type { RequestHead } from './request-head';

/**
 * These limits keep a run of single entries small. The master checks only once for a whole run that it can
 * accept appends, and the entries of a run share one outcome.
 */
const RUN_ENTRIES_MAX = 1_024;
const RUN_LENGTH_MAX = 256 * 1024;

/**
 * The refusal of the lines after an invalid line of a fail-stop request. The request may be a retry, so the
 * problem says that an earlier attempt may have stored them.
 */
const AFTER_BAD_LINE: Problem = {
  kind: PROBLEM_KINDS.outOfOrder,
  detail: 'an earlier line of this fail-stop request is invalid',
  members: MAYBE_STORED_BEFORE,
};

export class Units {
  count = 0;
  /** The problem of each refused unit, by unit number. */
  readonly problems = new Map<number, Problem>();
  /**
   * The id that the client gave each single entry, by unit number. The array has holes for the other units.
   */
  readonly ids: string[] = [];
  /** The line numbers (from 1) of the entries of each bulk append, by unit number. */
  readonly lines = new Map<number, readonly number[]>();
  private readonly runs: UnitRun[] = [];
  /**
   * The run that the next single entry may join, or null if that entry must begin a new run. `length` is the
   * size of the run's entries in UTF-16 code units.
   */
  private openRun: { readonly params: UnitParams; readonly entries: NewEntry[]; length: number } | null = null;

  constructor(
    readonly requestHead: RequestHead,
    private readonly messageBytesMax: number,
  ) {}

  addSingle({ entry: given, params }: Single): void {
    if (this.isStopped) return this.refuse(AFTER_BAD_LINE);
    // `writer` applies the caller's grant, if there is one. It returns the entry to store, or a `Problem`,
    // which is recognized by its `kind`.
    const entry = this.requestHead.writer?.admit(given) ?? given;
    if ('kind' in entry) return this.refuse(entry);
    const bytesMax = messageBytesMaxOf(entry, this.messageBytesMax);
    if (isLarger(entry.message, bytesMax))
      return this.refuse(messageTooLarge(Buffer.byteLength(entry.message), bytesMax));
    const length = contentLength(entry);
    const loneSurrogates = this.loneSurrogatesIn([entry]);
    let run = this.openRun;
    if (
      run === null ||
      loneSurrogates !== undefined ||
      !canShare(params, run.params) ||
      run.entries.length === RUN_ENTRIES_MAX ||
      run.length + length > RUN_LENGTH_MAX
    ) {
      run = { params, entries: [], length: 0 };
      // An entry that the core may reject for its text must not share its outcome with other entries.
      this.openRun = loneSurrogates === undefined ? run : null;
      this.addRun({ entries: run.entries, loneSurrogates }, params, false);
    }
    run.entries.push(entry);
    run.length += length;
    if (entry.id !== null) this.ids[this.count] = entry.id;
    this.count += 1;
  }

  *addBulk(bulk: BulkLines, params: UnitParams): Sliced<void> {
    if (this.isStopped) return this.refuse(AFTER_BAD_LINE);
    const { writer } = this.requestHead;
    const entries = writer === undefined ? bulk.entries : yield* writer.admitUnit(bulk);
    if ('kind' in entries) return this.refuse(entries);
    this.openRun = null;
    this.addRun({ entries, checks: bulk.checks, loneSurrogates: this.loneSurrogatesIn(entries) }, params, true);
    this.lines.set(this.count++, bulk.lines);
  }

  /** Adds a unit that is refused with this problem. */
  refuse(problem: Problem): void {
    this.openRun = null;
    this.problems.set(this.count++, problem);
  }

  /**
   * Returns the runs and forgets them. This object lives as long as the client waits, so it must not keep the
   * messages.
   */
  takeRuns(): readonly UnitRun[] {
    const runs = this.runs.splice(0);
    this.openRun = null;
    // `order` is the request's `Rlog-Order` header. The core never sees a refused line, so `hasInvalidLine`
    // tells it of one. The core then refuses the producer's request that follows this one, if either request
    // is fail-stop (core/admission/producers.ts).
    if (this.requestHead.order === undefined || this.problems.size === 0) return runs;
    const order = { ...this.requestHead.order, hasInvalidLine: true } as const;
    return runs.map((run) => ({ ...run, order }));
  }

  /** Whether the request is fail-stop and has a refused line, so that all later lines must be refused too. */
  private get isStopped(): boolean {
    return this.requestHead.order?.isFailStop === true && this.problems.size > 0;
  }

  /** An import copies what another log has stored, so its texts are taken as they are. */
  private loneSurrogatesIn(entries: readonly NewEntry[]): UnitRun['loneSurrogates'] {
    return this.requestHead.isImport ? undefined : loneSurrogatesIn(entries);
  }

  private addRun(
    { entries, checks, loneSurrogates }: Pick<UnitRun, 'entries' | 'checks' | 'loneSurrogates'>,
    params: UnitParams,
    isBulk: boolean,
  ): void {
    const { writeConcern, timeoutMs, expectedSeq } = params;
    const { requestId, order, holds } = this.requestHead;
    const at = this.count;
    this.runs.push({
      at,
      entries,
      isBulk,
      checks,
      loneSurrogates,
      writeConcern,
      timeoutMs,
      expectedSeq,
      requestId,
      order,
      holds,
    });
  }
}

/** Returns whether two single entries with these parameters may be in the same run. */
function canShare(one: UnitParams, other: UnitParams): boolean {
  // The entries of a run share one outcome, so an entry with `expectedSeq` gets a run of its own.
  const isUnconditional = one.expectedSeq === null && other.expectedSeq === null;
  return isUnconditional && one.writeConcern === other.writeConcern && one.timeoutMs === other.timeoutMs;
}
