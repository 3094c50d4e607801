/**
 * Stops `rlog import --raw` if its input begins like an input that the log has, and is not that same input.
 * An id is a hash of the input up to its event (raw-event.ts), so the log would skip the shared events as
 * repeats, although they may belong to another file.
 *
 *     stored   a ── b ── c
 *     input    a ── b ── d         d is the first new event, and c is its *rival*: always stopped
 *     input    a ── b ── c ── d    longer: stopped without --resume
 *     input    a ── b              shorter, and c is the rival of its end: stopped without --resume
 *     input    a ── b ── c         an exact repeat: accepted
 *
 * A longer or shorter input may be the same file at another time, or another file. Only the user knows which.
 *
 * Events that the log has pass on at once, because appending them stores nothing. Before the first new event
 * passes, or at the end of an input without one, the log is searched for a rival: an entry whose id is the
 * hash of the same beginning and of its own message.
 *
 * Other writers may have appended between two events of an import, and an import may have been resumed much
 * later. So the search covers all entries after the last shared event.
 */
import { createHash } from 'node:crypto';
import type { Entry, Health } from '#client/answers';
import type { RlogClient } from '#client/client';
import { isRefusal } from '#client/errors';
import { VALUES_MAX } from '#client/read/filter';
import type { ReadOptions } from '#client/read/read';
import type { Context } from '../command-line/command';
import { entryCount } from '../io/output';
import { type Batches, listed } from './batches';
import { AmbiguousInput, type Remedy } from './input-error';
import { HASHED_ID_LENGTH, hashAfter, type Mapping, type RawEntry } from './raw-event';
import { SKIPPED } from './stream-names';

const PROGRESS_ENTRIES = 10_000;

type Mode = { readonly linearizable: true } | { readonly committed: false; readonly minSeq: number };

/** A place in the input: the hash of all before it, and the id of its event, which is '' at the end. */
type Place = Pick<RawEntry, 'id' | 'previousHash'>;

export class SharedBeginning {
  /** Whether a new event has been passed on. */
  private hasPassed = false;
  /** The seq after the last event that the log is known to have, or null if it has none of the events. */
  private searchFrom: number | null = null;
  /** The event after the last event that the log is known to have. It may be of a skipped stream. */
  private successor: RawEntry | undefined;
  /** How the reads see the master's log, or null before the first lookup. */
  private mode: Mode | null = null;
  private readonly log: RlogClient;

  constructor(
    private readonly mapping: Mapping,
    private readonly context: Context,
    /** Cancels the requests when the import ends. */
    private readonly signal: AbortSignal,
  ) {
    this.log = context.connect(context.urls, context.bulkRetryMs);
  }

  /**
   * Whether the events that the log has are known to be from this input, so that a rerun may skip them. That
   * is so if the user has said it, or if this run has passed on a new event.
   */
  get isOwn(): boolean {
    return this.mapping.resumes || this.hasPassed;
  }

  /** @throws AmbiguousInput in place of the batch with the first new event, or after the last batch */
  async *checked(input: Batches<RawEntry>): Batches<RawEntry> {
    let last: RawEntry | undefined;
    for await (const batch of listed(input)) {
      if (!this.hasPassed) this.hasPassed = await this.check(batch);
      last = batch.at(-1) ?? last;
      yield batch;
    }
    if (!this.isOwn && last !== undefined) await this.checkEnd(last);
  }

  /** Returns whether the batch has a new event, so that no later batch needs a check. */
  private async check(batch: readonly RawEntry[]): Promise<boolean> {
    const events = batch.filter(({ stream }) => stream !== SKIPPED);
    const known = await this.countKnown(events);
    const lastKnown = events[known - 1];
    if (lastKnown === undefined) this.successor ??= batch[0];
    else this.successor = batch[batch.indexOf(lastKnown) + 1];
    const firstNew = events[known];
    if (firstNew === undefined) return false;
    if (this.searchFrom === null) return true;
    const rival = await this.rivalOf([...new Set([this.successor ?? firstNew, firstNew])], this.searchFrom);
    if (rival !== null)
      throw new AmbiguousInput(
        firstNew.line,
        `differs from entry ${rival.seq}, which an earlier import stored after the same beginning. The log would skip the events before this line as repeats`,
        asOtherFile('If you have edited a stored event, undo that', firstNew.id),
      );
    if (this.mapping.resumes) return true;
    throw new AmbiguousInput(
      firstNew.line,
      'is new, but the log has events like those before it from an earlier import, and would skip them as repeats',
      asOtherFile('If this is the same file, which has grown or was imported in part, add --resume', firstNew.id),
    );
  }

  /** Checks that an input without a new event is not just the beginning of a longer one. */
  private async checkEnd(last: RawEntry): Promise<void> {
    if (this.searchFrom === null) return;
    const end = { id: '', previousHash: last.id.slice(this.mapping.idPrefix.length) };
    const rival = await this.rivalOf([end, this.successor ?? end], this.searchFrom);
    if (rival === null) return;
    throw new AmbiguousInput(
      last.line,
      `ends the input, but an earlier import stored entry ${rival.seq} after the same beginning. The log would skip all events as repeats`,
      asOtherFile('If this is a part of the same file, nothing is missing, and --resume accepts it', `${last.id} end`),
    );
  }

  /**
   * Returns how many of the first events the log has. An import stores its input in order, so a binary search
   * is enough. A new input and a repeated batch each need only one lookup.
   */
  private async countKnown(events: readonly RawEntry[]): Promise<number> {
    let low = 0;
    let high = events.length;
    let at = this.searchFrom === null ? 0 : high - 1;
    while (low < high) {
      if (await this.isKnown(events[at] as RawEntry)) low = at + 1;
      else high = at;
      at = Math.floor((low + high) / 2);
    }
    return low;
  }

  /** Looks the event up by its id, and moves `searchFrom` if the log has it. */
  private async isKnown({ id }: RawEntry): Promise<boolean> {
    const { signal } = this;
    // This is the first request, so a wrong address fails within the short retry time.
    this.mode ??= modeAt(await this.context.log.health({ signal }));
    const query = new URLSearchParams([['id', id], ...Object.entries(this.mode).map((pair) => pair.map(String))]);
    try {
      const [entry] = await this.log.call<readonly Entry[]>('GET', `/messages?${query}`, undefined, { signal });
      if (entry !== undefined) this.searchFrom = entry.seq + 1;
      return entry !== undefined;
    } catch (error) {
      // A grant reads the streams that it writes. So this id belongs to another stream, and the append will
      // report the conflict.
      if (isRefusal(error, 'not-permitted')) return false;
      if (!isRefusal(error, 'trimmed')) throw error;
      // The read from seq 1 finds out where the retained entries begin.
      this.searchFrom ??= 1;
      return true;
    }
  }

  /**
   * Returns a rival of any of the events, or null if none is found.
   * @param selection narrows the search to what the token may read
   */
  private async rivalOf(events: readonly Place[], from: number, selection: ReadOptions = {}): Promise<Entry | null> {
    const { paths, fixed, idPrefix } = this.mapping;
    // A stream that is fixed for all events seeds the hashes, so a rival is in the same stream.
    const stream = paths.stream === undefined ? fixed.stream : undefined;
    let count = 0;
    try {
      for await (const entry of this.log.read({ ...selection, ...this.mode, stream, from, signal: this.signal })) {
        count += 1;
        if (count % PROGRESS_ENTRIES === 0) this.context.host.progress(`${entryCount(count)} compared with the input`);
        if (entry.id.length !== idPrefix.length + HASHED_ID_LENGTH || !entry.id.startsWith(idPrefix)) continue;
        const hash = entry.id.slice(idPrefix.length);
        if (events.some(({ id, previousHash }) => id !== entry.id && hash === hashAfter(previousHash, entry.message)))
          return entry;
      }
      return null;
    } catch (error) {
      if (isRefusal(error, 'trimmed') && Number(error.problem.first) > from)
        return this.rivalOf(events, Number(error.problem.first), selection);
      if (!isRefusal(error, 'not-permitted') || selection.prefix !== undefined) throw error;
      return this.rivalWithin(prefixesIn(error.problem.detail), events, from);
    }
  }

  private async rivalWithin(
    prefixes: readonly string[],
    events: readonly Place[],
    from: number,
  ): Promise<Entry | null> {
    for (let at = 0; at < prefixes.length; at += VALUES_MAX) {
      const rival = await this.rivalOf(events, from, { prefix: prefixes.slice(at, at + VALUES_MAX) });
      if (rival !== null) return rival;
    }
    return null;
  }
}

/**
 * Chooses how to see all that the master holds. If the node that has answered is the master, its head says
 * how far that is. That needs no majority, for which an import with `--w 1` must not wait.
 */
function modeAt({ role, status, head }: Health): Mode {
  const isLeading = role === 'master' && ['ok', 'degraded'].includes(status);
  return isLeading ? { committed: false, minSeq: head } : { linearizable: true };
}

/** Returns the prefixes that the caller's grant may read. A node lists them when it refuses a wider read. */
function prefixesIn(detail: string = ''): string[] {
  return JSON.parse(/within (\[.*\])$/.exec(detail)?.[1] ?? '[]') as string[];
}

/**
 * Returns the remedy for an input that is another file.
 * @param otherwise the sentence that says what to do if it is the same file
 * @param seed a text that depends only on the input, so that every run suggests the same prefix
 */
function asOtherFile(otherwise: string, seed: string): Remedy {
  return {
    lead: `${otherwise}. If this is another file, it needs its own --id-prefix. To store all its events`,
    options: ['--id-prefix', `${createHash('sha256').update(seed).digest('hex').slice(0, 8)}-`],
  };
}
