/** A log of made entries whose head and history a test moves, and which counts how it is read. */
import { EventEmitter, once } from 'node:events';
import type { ForeignLog, LogReader, ReaderPosition } from '#http/reading/log-reader';
import type { Staleness } from '#http/reading/staleness';
import type { Entry } from '#protocol/entry';
import type { Identity } from '#protocol/identity';
import { LogOutline } from '#protocol/log/outline';
import { entryRecord } from '#protocol/record';
import { StreamLookup } from '#protocol/stream-lookup';
import { ConsumerNames } from '#storage/consumer-names';
import { joinEntries } from '#storage/disk/segments/reading/tail-cache';

const FIRST_REIGN = '1a';

export class FakeLogReader implements LogReader {
  head = 0;
  first = 1;
  commit = 0;
  epoch = 1;
  /** Undefined: what its records say. */
  log: Identity | null | undefined;
  /** Undefined: this node's own. */
  logHead: number | null | undefined;
  foreignLog: ForeignLog | null = null;
  stale: Staleness | null = null;
  readonly outline = new LogOutline();
  /** Its entries belong to no stream. */
  readonly streams = new StreamLookup(
    { baseIndex: 0, streamAt: () => null, positionAt: () => null, streamPostings: () => [] },
    this.outline,
  );
  readonly consumers = new ConsumerNames();
  /** Text of every entry. */
  messageOf = (seq: number): string => this.messages.get(seq) ?? `Msg${seq}`;
  readonly messages = new Map<number, string>();
  /** Ids by seq, where they are not `id-<seq>`. */
  readonly ids = new Map<number, string>();
  readonly readCount = 0;
  rewriteCount = 0;
  readsBegun = 0;
  entriesRead = 0;
  /** Entries from this seq on have been lost. */
  lostFrom = Number.POSITIVE_INFINITY;
  private readonly changes = new EventEmitter().setMaxListeners(0);

  entry(seq: number): Entry {
    const ts = '2026-01-01T00:00:00.000Z';
    return { seq, epoch: this.epoch, id: this.ids.get(seq) ?? `id-${seq}`, ts, message: this.messageOf(seq) };
  }

  entries(from: number, to: number): readonly Entry[] {
    return Array.from({ length: Math.max(0, to - from + 1) }, (_, at) => this.entry(from + at));
  }

  moveHead(head: number, commit = head): void {
    this.keepUp(head);
    this.head = head;
    this.commit = commit;
    this.changes.emit('head');
    this.moved();
  }

  moved(): void {
    this.changes.emit('moved');
  }

  /** Entries that are appended from now on belong to the next epoch, which has this reign. */
  beginReign(reign: string): void {
    this.keepUp(this.head);
    this.openEpoch(reign);
  }

  private openEpoch(reign: string): void {
    this.epoch = Math.max(this.epoch, this.outline.lastEpoch) + (this.outline.lastIndex === 0 ? 0 : 1);
    const control = { control: 'epoch', reign, node: 'a', store: 's' } as const;
    const { lastIndex, lastSeq } = this.outline;
    this.outline.append({ index: lastIndex + 1, epoch: this.epoch, seq: lastSeq, control });
  }

  /** Brings the outline to this head. A log that is truncated goes on in the epoch of its new end. */
  private keepUp(head: number): void {
    const { outline } = this;
    const last = outline.indexOf(head);
    if (head < outline.lastSeq) outline.truncateAfter(last ?? 1);
    if (head > 0 && outline.lastIndex === 0) this.openEpoch(FIRST_REIGN);
    while (outline.lastSeq < head) {
      const { lastIndex, lastSeq, lastEpoch: epoch } = outline;
      outline.append({ index: lastIndex + 1, epoch, seq: lastSeq + 1, control: null });
    }
  }

  watch(moved: () => void): void {
    this.changes.on('moved', moved);
  }

  get waiting(): number {
    return this.changes.listenerCount('head');
  }

  position(): ReaderPosition {
    const { first, head, commit, epoch, log = this.outline.identity, logHead = head } = this;
    return { first, lastInput: first - 1, head, commit, epoch, log, logHead };
  }

  foreign(): ForeignLog | null {
    return this.foreignLog;
  }

  staleness(): Staleness | null {
    return this.stale;
  }

  async read({ from, to, maxBytes }: { from: number; to: number; maxBytes: number }): Promise<readonly Uint8Array[]> {
    this.readsBegun += 1;
    const entries: Uint8Array[] = [];
    let bytes = 0;
    for (let seq = from; seq <= Math.min(to, this.head, this.lostFrom - 1) && bytes < maxBytes; seq += 1) {
      const entry = Buffer.from(JSON.stringify(this.entry(seq)));
      entries.push(entry);
      bytes += entry.length;
    }
    this.entriesRead += entries.length;
    return entries;
  }

  async readJoined(range: { from: number; to: number; maxBytes: number; separator: number }) {
    const entries = await this.read(range);
    const separator = Buffer.of(range.separator);
    const parts = entries.flatMap((entry) => [entry, separator]);
    return { bytes: Buffer.concat(parts), count: entries.length };
  }

  async readAt(seqs: readonly number[]) {
    return seqs.map((seq) => entryRecord(this.outline.indexOf(seq) ?? 0, this.entry(seq)));
  }

  async readJoinedAt(seqs: readonly number[], _maxBytes: number, separator: number) {
    return joinEntries(await this.readAt(seqs), separator);
  }

  async readSlice(seq: number, offset: number, length: number) {
    const [entry] = await this.read({ from: seq, to: seq, maxBytes: 1 });
    return entry === undefined ? null : Buffer.from(entry.subarray(offset, offset + length));
  }

  async lookUp<T>(find: () => T): Promise<T> {
    return find();
  }

  async findId(id: string): Promise<number | null> {
    const seq = Number(/^id-([0-9]+)$/.exec(id)?.[1] ?? 0);
    return seq >= 1 && seq <= this.head ? seq : null;
  }

  async whenVisible(
    seq: number,
    { timeoutMs, signal, committed }: { timeoutMs: number | null; signal: AbortSignal; committed?: boolean },
  ) {
    const bound = timeoutMs === null ? signal : AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]);
    while ((committed === true ? this.commit : this.head) < seq) {
      const ended = await once(this.changes, 'head', { signal: bound }).then(
        () => false,
        () => true,
      );
      if (ended) return false;
    }
    return true;
  }
}
