/**
 * Decides which entries have expired under RETENTION_AGE, and warns of wrong clocks that delay the expiry.
 *
 * Entries of the current epoch age on the monotonic clock (commit-ages.ts). For an entry of an earlier epoch,
 * its timestamp is compared with the *voters' time*: the latest time that the clocks of a majority have
 * reached (voter-clocks.ts). Whatever its timestamp, such an entry expires once this master has led for one
 * retention period. However, nothing expires while the voters' time is unknown.
 *
 * Only a prefix of the log can be trimmed, so an entry with a late timestamp blocks the expired entries that
 * follow it. That only causes a warning: the late timestamp may be right, and the earlier ones wrong.
 */
import type { LogReader } from '#http/reading/log-reader';
import type { Entry } from '#protocol/entry';
import { entryOf } from '#protocol/record';
import { isRepairing } from '#storage/storage-fault';
import type { MasterView } from '../core/view';
import { AgedEntries } from './aged-entries';
import { CommitAges } from './commit-ages';
import { SKEW_MS_MAX, type VoterClocks } from './voter-clocks';

/** The most segments that `precedesExpired` checks. Each one costs a read. */
const PROBES_MAX = 16;

export interface ExpiryParts {
  readonly node: string;
  readonly reader: Pick<LogReader, 'read'>;
  readonly view: Pick<MasterView, 'canTrim' | 'first' | 'head' | 'commit' | 'outline' | 'epoch'>;
  readonly clocks: VoterClocks;
}

interface Verdict {
  /** The seq of the first entry to keep. */
  readonly keptSeq: number;
  readonly warnings: readonly string[];
  /** True if the entry `keptSeq` is kept only because it is damaged, so that its age is unknown. */
  readonly isDamaged?: boolean;
}

export class Expiry {
  private readonly reader: ExpiryParts['reader'];
  private readonly aged: AgedEntries;
  private readonly commits: CommitAges;

  constructor(
    private readonly parts: ExpiryParts,
    private readonly ageMs: number,
  ) {
    this.reader = { read: (range) => parts.reader.read(range).catch(noneIfRepairing) };
    this.aged = new AgedEntries(this.reader);
    this.commits = new CommitAges(ageMs);
  }

  /**
   * Samples the commit position, if this node leads and accepts trims. An entry's age counts from the first
   * sample after its commit.
   */
  sample(): void {
    const { canTrim, epoch, commit } = this.parts.view;
    if (canTrim) this.commits.sample({ epoch: epoch.epoch, commit }, performance.now());
  }

  /**
   * Finds the first entry to keep, and the warnings about clocks.
   * @param ends the last seq of each segment that could be freed, in ascending order
   */
  async judge(ends: readonly number[]): Promise<Verdict> {
    const { node, view, clocks } = this.parts;
    const voters = view.outline.newestConfiguration().members?.voters ?? [];
    const now = performance.now();
    this.sample();
    clocks.record(node, Date.now(), now);
    const time = clocks.time(voters, now);
    if (time === null) return { keptSeq: view.first, warnings: [unknownTime(clocks.stepMs)] };
    const skewed = clocks
      .skewed(voters, node)
      .map(({ peer, aheadMs }) => `${skewOf(peer, aheadMs)} that of ${node}, which can delay RETENTION_AGE`);
    const verdict = await this.search(ends, time);
    return { ...verdict, warnings: [...skewed, ...verdict.warnings] };
  }

  /** Finds the first entry to keep. `time` is the voters' time, in milliseconds since 1970. */
  private async search(ends: readonly number[], time: number): Promise<Verdict> {
    const { first, commit: to, outline, epoch } = this.parts.view;
    // The entries up to `commits.expired` have expired on the monotonic clock, so their timestamps are not
    // read.
    const from = Math.max(first, this.commits.expired + 1);
    if (from > to) return { keptSeq: from, warnings: [] };
    const oldBefore = time - this.ageMs;
    const isFuture = (ts: string) => Date.parse(ts) > time + SKEW_MS_MAX;
    const { restoredAt } = outline;
    const hasAgedCommits = this.commits.expired !== 0;
    // After a restore from a backup, the entries age from `restoredAt` and not from their older timestamps.
    // If commits have aged, this master has led for a whole period, so the restore is old enough whatever its
    // date.
    if (restoredAt !== null && !hasAgedCommits && Date.parse(restoredAt) >= oldBefore) {
      const warnings = isFuture(restoredAt) ? [delayedBy(`the restore is dated ${restoredAt}, in the future`)] : [];
      return { keptSeq: from, warnings };
    }
    const isOld = (entry: Entry) => entry.epoch < epoch.epoch && Date.parse(entry.ts) < oldBefore;
    const keptSeq = await this.aged.endOf({ from, to }, isOld);
    const kept = keptSeq > to ? null : await this.entryAt(keptSeq);
    // A trim may have moved `first` during the reads.
    const isStillInLog = keptSeq <= to && keptSeq >= this.parts.view.first;
    if (kept === null && isStillInLog) {
      // The entry is damaged, so its timestamp is unknown. An entry of the current epoch ages without its
      // timestamp, so only an entry of an earlier epoch is reported as damaged.
      const isDamaged = outline.epochAt(outline.indexOf(keptSeq) ?? outline.lastIndex) !== epoch.epoch;
      return { keptSeq, warnings: [], isDamaged };
    }
    if (kept === null || kept.epoch === epoch.epoch || isOld(kept)) return { keptSeq, warnings: [] };
    const dated = `entry ${keptSeq} is dated ${kept.ts}`;
    if (isFuture(kept.ts)) return { keptSeq, warnings: [delayedBy(`${dated}, in the future`)] };
    const isBlocking = await this.precedesExpired(kept, ends, isOld);
    return {
      keptSeq,
      warnings: isBlocking ? [delayedBy(`${dated}, later than expired entries that follow it`)] : [],
    };
  }

  /** Returns whether a later segment ends with an expired entry that is dated well before `kept`. */
  private async precedesExpired(
    kept: Entry,
    ends: readonly number[],
    isOld: (entry: Entry) => boolean,
  ): Promise<boolean> {
    for (const seq of ends.filter((end) => end > kept.seq).slice(0, PROBES_MAX)) {
      const later = await this.entryAt(seq);
      if (later !== null && isOld(later) && Date.parse(kept.ts) - Date.parse(later.ts) > SKEW_MS_MAX) return true;
    }
    return false;
  }

  /** Reads an entry. Returns null if it was trimmed meanwhile, or is damaged. */
  private async entryAt(seq: number): Promise<Entry | null> {
    const [bytes] = await this.reader.read({ from: seq, to: seq, maxBytes: 1 });
    return bytes === undefined ? null : entryOf(bytes);
  }
}

/**
 * Turns the read of a damaged entry into an empty result. Its age is unknown, so it is kept like a young
 * entry.
 */
function noneIfRepairing(error: unknown): readonly Uint8Array[] {
  if (isRepairing(error)) return [];
  throw error;
}

function skewOf(peer: string, aheadMs: number): string {
  return `the clock of ${peer} is ${Math.round(Math.abs(aheadMs) / 60_000)} min ${aheadMs > 0 ? 'ahead of' : 'behind'}`;
}

function delayedBy(cause: string): string {
  return `${cause}, so RETENTION_AGE is delayed until this master has led for one retention period: check the clocks, and use rlog trim to free space sooner`;
}

function unknownTime(stepMs: number | null): string {
  if (stepMs === null) return 'the clocks of a majority are not known, so RETENTION_AGE trims nothing';
  const step = `${Math.round(Math.abs(stepMs) / 1000)} s ${stepMs > 0 ? 'forward' : 'back'}`;
  return `the clocks of a majority were set ${step}, so RETENTION_AGE trims nothing until they are corrected: if they are right now, restart this node`;
}
