/** A log with streams in a memory store, behind the real reader. The test plays the core. */
import type { Staleness } from '#http/reading/staleness';
import { StoreReader } from '#http/reading/store-reader';
import type { Entry, EntryContent } from '#protocol/entry';
import { controlRecord, entryRecord, type LogRecord } from '#protocol/record';
import { MemoryLogStore } from '#storage/memory';

export class StreamLog {
  readonly store = new MemoryLogStore();
  /** Every entry, including trimmed ones. Entry N was appended N seconds after 1970. */
  readonly entries: Entry[] = [];
  first = 1;
  commitMax = Number.POSITIVE_INFINITY;
  stale: Staleness | null = null;
  private epoch = 0;
  private readonly outline = this.store.opened;
  /** Undefined: `first` - 1. */
  lastInput: number | undefined;
  readonly reader = new StoreReader(
    this.store,
    this.outline,
    () => this.position(),
    undefined,
    undefined,
    () => this.stale,
  );

  constructor() {
    this.beginEpoch();
  }

  /** A string is the stream of an entry. */
  append(...contents: readonly (string | Partial<EntryContent>)[]): void {
    for (const given of contents) {
      const content = typeof given === 'string' ? { stream: given } : given;
      const seq = this.entries.length + 1;
      const before = this.entries.findLast(({ stream }) => stream === content.stream)?.version ?? 0;
      const stamp = { seq, epoch: this.epoch, id: `id-${seq}`, ts: new Date(seq * 1000).toISOString() };
      const entry = {
        ...stamp,
        version: content.stream === undefined ? undefined : before + 1,
        message: 'é',
        ...content,
      };
      this.entries.push(entry);
      this.write(entryRecord(this.outline.lastIndex + 1, entry));
    }
    this.reader.moved();
  }

  beginEpoch(): void {
    this.epoch += 1;
    const place = { index: this.outline.lastIndex + 1, epoch: this.epoch, seq: this.entries.length };
    this.write(controlRecord(place, { control: 'epoch', reign: `${this.epoch}a`, node: 'a', store: 's' }));
  }

  /** A failover that keeps the entries up to `seq`. */
  truncateAfter(seq: number): void {
    const index = this.outline.indexOf(seq) ?? 1;
    void this.store.truncateAfter(index);
    this.outline.truncateAfter(index);
    this.entries.length = seq;
    this.reader.moved();
    this.beginEpoch();
  }

  /** Hides the entries below `first`, and drops the records before the entry `stored`. */
  trim(first: number, stored = first): void {
    const { lastIndex } = this.outline;
    this.first = first;
    this.store.hardState = { ...this.store.hardState, commit: lastIndex };
    void this.store.dropUpTo((this.outline.indexOf(stored) ?? lastIndex + 1) - 1);
    this.reader.moved();
  }

  private write(record: LogRecord): void {
    void this.store.append([record]);
    this.outline.append(record);
  }

  private position() {
    const { lastSeq: head, identity: log } = this.outline;
    const { first, lastInput = first - 1 } = this;
    return { first, lastInput, head, commit: Math.min(head, this.commitMax), epoch: this.epoch, log, logHead: head };
  }
}
