/**
 * Lists the consumers and their lag for `GET /consumers`. A consumer is omitted if an operator has retired it
 * (`rlog consumer retire`) or purged its entries.
 *
 * A consumer's *backlog* is its committed input after its position (backlog.ts). The lag is the sum of two
 * parts: `count` entries were found to be input, and `unread` entries are assumed to be. The lag is thus an
 * upper bound at first, and becomes exact as requests read the entries. `isCounted` means that all `unread`
 * entries are known to be input without a read. If entries that may have been input were trimmed
 * (`isTrimmed`), the lag is only an estimate.
 *
 * The work is done in *steps* (`read.step`). Each step waits its turn in the node's read queue, and reports
 * its cost in bytes.
 */
import { setImmediate as yieldTurn } from 'node:timers/promises';
import type { ConsumerInput, FormerInput } from '#protocol/consumer-input';
import type { ReadWindow } from '#protocol/stream-lookup';
import { CONSUMER_NAMES_MAX } from '#storage/consumer-names';
import { CHUNK_BYTES } from '../limits/chunks';
import type { Read } from '../limits/reads';
import type { LogReader } from '../log-reader';
import { RELISTED_MAX } from '../sending/list-body';
import { type Backlog, backlogOf, readMoreBacklog } from './backlog';
import { lookUpEach } from './look-up-each';

/** The bytes of input after which one request stops reading, for all consumers together. */
const READ_BYTES_MAX = 3 * CHUNK_BYTES;
/** The cost of a read in addition to its bytes, so that the number of small reads is bounded too. */
const READ_COST_BYTES = 2 * 1024;
/** The number of consumers that are measured concurrently, in one step. */
const AT_ONCE = 64;

/** One element of the response to `GET /consumers`. operations.ts describes the fields. */
export interface ConsumerSummary {
  readonly name: string;
  readonly input: ConsumerInput | null;
  readonly former?: readonly FormerInput[];
  readonly position: number;
  readonly lag: number;
  readonly lagExact: boolean;
  readonly waitingMs: number | null;
  readonly trimmed: boolean;
  readonly active: boolean | null;
}

/** The consumers of one node. */
export class ConsumerList {
  /** The backlogs that earlier requests have measured. The next request continues to count from them. */
  private backlogs = new Map<string, Backlog>();
  /** Resolves when the newest call of `list` has ended. */
  private last: Promise<void> = Promise.resolve();

  /**
   * @param isActive returns whether an instance of the consumer holds its lease, or null if this node cannot
   * know
   */
  constructor(
    private readonly reader: LogReader,
    private readonly isActive: (name: string) => boolean | null,
  ) {}

  /**
   * Returns the consumers, sorted by name. Rejects if a lookup or a read fails, or if the client leaves.
   *
   * Calls run one after another, so that each starts from the backlogs of the previous call. Concurrent calls
   * would each hold their own copy of every consumer's `input` in memory.
   * @param only the names of the consumers to measure, or null for all whose names the store knows
   */
  list(window: ReadWindow, read: Read, only: readonly string[] | null = null): Promise<ConsumerSummary[]> {
    const listing = this.last.then(() => this.summaries(window, read, only));
    this.last = listing.then(
      () => undefined,
      () => undefined,
    );
    return listing;
  }

  /** Returns the first consumers whose names sort after `name`. The result is empty only if there are none. */
  async listAfter(name: string, window: ReadWindow, read: Read): Promise<ConsumerSummary[]> {
    for (let after = name; ;) {
      const names = this.namesAfter(after);
      if (names.length === 0) return [];
      const list = await this.list(window, read, names);
      if (list.length > 0) return list;
      after = names.at(-1) as string;
    }
  }

  private namesAfter(name: string): readonly string[] {
    const later = this.reader.consumers.names.filter((each) => each > name);
    return later.sort().slice(0, RELISTED_MAX);
  }

  private async summaries(window: ReadWindow, read: Read, only: readonly string[] | null): Promise<ConsumerSummary[]> {
    const backlogs = await this.measured(only ?? this.reader.consumers.names.sort(), window, read);
    await read.step(
      () => this.readInput(backlogs, window),
      (bytes) => bytes,
    );
    const keepsOthers = only !== null && this.backlogs.size <= CONSUMER_NAMES_MAX;
    this.backlogs = keepsOthers ? new Map([...this.backlogs, ...backlogs]) : backlogs;
    const listed = [...backlogs].filter(([, { isRetired }]) => !isRetired);
    return listed.map(([name, { input, position, count, unread, oldestMs, isCounted, isTrimmed }]) => {
      const lag = count + unread;
      // If the input is not known, the whole log counts as input, so only a lag of 0 can be exact.
      const lagExact = isCounted && !isTrimmed && (input !== null || lag === 0);
      const isCaughtUp = lag === 0 && !isTrimmed;
      const { former, ...filter } = input ?? {};
      return {
        name,
        input: input && filter,
        ...(former !== undefined && { former }),
        position: position as number,
        lag,
        lagExact,
        waitingMs: isCaughtUp ? 0 : ageMsOf(oldestMs),
        trimmed: isTrimmed,
        active: this.isActive(name),
      };
    });
  }

  private async measured(names: readonly string[], window: ReadWindow, read: Read): Promise<Map<string, Backlog>> {
    const backlogs = new Map<string, Backlog>();
    for (let at = 0; at < names.length; at += AT_ONCE) {
      const batch = names.slice(at, at + AT_ONCE);
      const measured = await read.step(
        () => this.backlogsOf(batch, window),
        () => batch.length * READ_COST_BYTES,
      );
      for (const [name, backlog] of measured) backlogs.set(name, backlog);
      await yieldTurn();
    }
    return backlogs;
  }

  /**
   * Returns the backlogs of the names. A name whose stream has no position is not a consumer, and is skipped.
   */
  private async backlogsOf(names: readonly string[], window: ReadWindow): Promise<(readonly [string, Backlog])[]> {
    const { reader } = this;
    const summaries = await lookUpEach(reader, names, (name) => {
      const { first } = reader.position();
      return reader.streams.summary(name, { first, end: window.end });
    });
    const measuring = summaries
      .filter(({ position }) => position !== null)
      .map(async (summary) => {
        const known = this.backlogs.get(summary.stream);
        return [summary.stream, await backlogOf(reader, window, { summary, known })] as const;
      });
    return Promise.all(measuring);
  }

  /**
   * Reads input to make the backlogs exact, until `READ_BYTES_MAX` is spent. The shortest backlogs come
   * first, because an overstated lag is most misleading for a consumer that has caught up.
   * @returns the cost in bytes
   */
  private async readInput(backlogs: Map<string, Backlog>, window: ReadWindow): Promise<number> {
    let bytesLeft = READ_BYTES_MAX;
    for (let [name, backlog] of [...backlogs].sort(([, a], [, b]) => a.unread - b.unread)) {
      while (needsReading(backlog) && bytesLeft > 0) {
        // A backlog that the index has counted needs only the time of its first entry.
        const more = await readMoreBacklog(backlog, this.reader, window, backlog.isCounted ? 1 : backlog.unread);
        bytesLeft -= more.bytes + READ_COST_BYTES;
        backlog = more.backlog;
        backlogs.set(name, backlog);
      }
    }
    return READ_BYTES_MAX - bytesLeft;
  }
}

/** Whether reading more input would improve the backlog's count, or find the time of its oldest entry. */
function needsReading({ isRetired, unread, isCounted, oldestMs }: Backlog): boolean {
  return !isRetired && unread > 0 && (!isCounted || oldestMs === null);
}

/**
 * Returns the age of a backlog's oldest entry, or null if its time is not known. `oldestMs` is null if that
 * entry has not been read, and -Infinity if it was trimmed before it was read.
 */
function ageMsOf(oldestMs: Backlog['oldestMs']): number | null {
  return Number.isFinite(oldestMs) ? Math.max(0, Date.now() - Number(oldestMs)) : null;
}
