/**
 * Scans the segments of a store for inspect.ts: what the records say, up to the first fault, and what is
 * wrong there.
 */
import { join } from 'node:path';
import type { Part } from '#protocol/entry';
import { LogOutline } from '#protocol/log/outline';
import { type Control, decodeRecord, entryOf, type Voter } from '#protocol/record';
import type { LogBase } from './disk/base';
import type { OpenFile } from './disk/file-system';
import type { StorePlace } from './disk/files';
import { type Frame, FrameKind } from './disk/segments/frame';
import { type ScanEnd, scanFile } from './disk/segments/frame-scan';
import { decodeSegmentHeader, firstIndexOf, SEGMENT_HEADER_BYTES, startFault } from './disk/segments/segment';
import type { Split } from './disk/segments/split';
import type { SyncedUpTo } from './disk/segments/sync-marker';
import { hasUnwrittenSector, judgeTail } from './disk/segments/tail-verdict';

export interface EpochInspection {
  readonly epoch: number;
  /** '' when the epoch does not begin with its control record. */
  readonly reign: string;
  readonly firstIndex: number;
  /** Null when the epoch has no entry. */
  readonly firstSeq: number | null;
  readonly lastSeq: number | null;
}

export interface ListInspection {
  readonly index: number;
  readonly voters: readonly Voter[];
  readonly members: readonly string[];
  readonly removed: readonly string[];
  readonly forced: boolean;
}

/** One fault of the store. */
export interface DamageFound {
  readonly file: string;
  /** First byte of the bad part; null when the file as a whole is meant. */
  readonly offset: number | null;
  /** Index of the record that should be there; null when the fault is not about a record. */
  readonly record: number | null;
  /** Its seq, if it is an entry. */
  readonly seq?: number;
  readonly what: string;
}

/** Receives the JSON lines of good entries, in order. The scan waits for it. */
export type TakeEntries = (lines: readonly Buffer[]) => Promise<void>;

interface Walked {
  readonly outline: LogOutline;
  readonly epochs: readonly EpochInspection[];
  readonly list: ListInspection | null;
  readonly bytes: number;
  readonly tornBytes: number;
  /** Of the last record. */
  readonly lastPart: Part | undefined;
  /** The store id in the segments' headers. */
  readonly storeId: string | null;
  readonly nodeOf: (storeId: string) => string | null;
}

interface WalkOptions {
  /** Null to take it from the first segment. */
  readonly storeId: string | null;
  readonly synced: SyncedUpTo;
  readonly base: LogBase;
  /** An interrupted split: the end of its segment is also in the next one. */
  readonly split: Split | null;
  readonly takeEntries: TakeEntries | null;
  readonly damage: (found: Partial<DamageFound> & { file: string; what: string }) => void;
}

/** Scans the segments up to the first fault. */
export class LogWalk {
  private readonly outline = new LogOutline();
  private readonly nodes = new Map<string, string>();
  private list: ListInspection | null = null;
  private storeId: string | null;
  private running: number;
  private bytes = 0;
  private tornBytes = 0;
  private lines: Buffer[] = [];
  /** The newest record of the current chunk; valid until the next chunk is read. */
  private lastLine: Uint8Array | null = null;
  private lastPart: Part | undefined;

  constructor(
    private readonly place: StorePlace,
    private readonly options: WalkOptions,
  ) {
    const { base, storeId } = options;
    this.storeId = storeId;
    this.running = base.running;
    this.outline.restore(base.outline);
    for (const { index, control } of base.outline.controls)
      if (control.control !== undefined) this.takeControl(control, index);
  }

  async run(names: readonly string[]): Promise<Walked> {
    const { fileSystem, directory } = this.place;
    const files = new Map<string, OpenFile>();
    try {
      // An open file stays readable when a purge removes it, however slowly the entries are taken.
      for (const name of names) files.set(name, await fileSystem.open(join(directory, name), 'read'));
      let isGood = true;
      for (const [name, file] of files) {
        const { split } = this.options;
        const size = Math.min(await file.size(), split?.name === name ? split.size : Number.POSITIVE_INFINITY);
        this.bytes += size;
        if (isGood) isGood = await this.walk(file, { name, size, isLast: name === names.at(-1) });
      }
    } finally {
      for (const file of files.values()) await file.close();
    }
    const { outline, list, bytes, tornBytes, storeId, nodes } = this;
    return {
      outline,
      epochs: epochsOf(outline),
      list,
      bytes,
      tornBytes,
      lastPart: this.lastPart,
      storeId,
      nodeOf: (store) => nodes.get(store) ?? null,
    };
  }

  /** Resolves with false when the log ends here. */
  private async walk(
    file: OpenFile,
    segment: { readonly name: string; readonly size: number; readonly isLast: boolean },
  ): Promise<boolean> {
    const { name, size, isLast } = segment;
    const { synced, damage } = this.options;
    const { lastIndex } = this.outline;
    if (firstIndexOf(name) !== lastIndex + 1) {
      const what = `it should begin with record ${lastIndex + 1}: a segment is missing`;
      damage({ file: name, record: lastIndex + 1, what });
      return false;
    }
    const header = Buffer.alloc(Math.min(size, SEGMENT_HEADER_BYTES));
    await file.read(header, 0);
    const start = decodeSegmentHeader(header);
    if (start === null) {
      const isUnwritten = header.length < SEGMENT_HEADER_BYTES || hasUnwrittenSector(header, 0);
      if (isLast && synced.index <= lastIndex && isUnwritten) this.tornBytes += size;
      else damage({ file: name, offset: 0, record: lastIndex + 1, what: 'its header is damaged' });
      return false;
    }
    this.storeId ??= start.storeId;
    const fault = startFault(start, { storeId: this.storeId, lastIndex, running: this.running });
    if (fault !== null) {
      damage({ file: name, offset: 0, record: lastIndex + 1, what: `it ${fault}` });
      return false;
    }
    return this.walkFrames(file, segment);
  }

  private async walkFrames(
    file: OpenFile,
    { name, size, isLast }: { readonly name: string; readonly size: number; readonly isLast: boolean },
  ): Promise<boolean> {
    let fault: Partial<DamageFound> & { what: string } = { what: '' };
    const from = { offset: SEGMENT_HEADER_BYTES, index: this.outline.lastIndex, running: this.running };
    const end = await scanFile(
      file,
      from,
      size,
      (frame) => {
        const what = this.faultOf(frame);
        if (what === null) this.running = frame.running;
        else fault = { offset: frame.offset, record: frame.index, what };
        return what === null;
      },
      () => this.flush(),
    );
    if (end.stop === 'end') return true;
    if (end.stop === 'enough') {
      this.options.damage({ file: name, ...fault });
      return false;
    }
    const verdict = await this.judge(file, { end, size, isLast });
    if (verdict === 'torn') this.tornBytes += size - end.offset;
    if (verdict === 'damaged') {
      const what = end.stop === 'short' ? 'the file ends inside it' : end.fault;
      this.options.damage({ file: name, offset: end.offset, record: end.index + 1, what });
    }
    return false;
  }

  private async judge(
    file: OpenFile,
    { end, size, isLast }: { readonly end: ScanEnd; readonly size: number; readonly isLast: boolean },
  ) {
    if (!isLast) return 'damaged';
    const bytes = Buffer.alloc(size - end.offset);
    await file.read(bytes, end.offset);
    const syncedIndex = this.options.synced.index;
    return judgeTail({ bytes, offset: end.offset, index: end.index + 1, syncedIndex });
  }

  /** Takes the frame; returns what is wrong with it, or null. */
  private faultOf(frame: Frame): string | null {
    const { index, epoch, seq, kind } = frame;
    const { synced } = this.options;
    if (index === synced.index && frame.running !== synced.running) return 'it is not the one that was made durable';
    try {
      const control = kind === FrameKind.control ? decodeRecord(index, frame.bytes).control : null;
      this.outline.append({ index, epoch, seq, control });
      if (control !== null) this.takeControl(control, index);
    } catch (error) {
      return error instanceof Error ? error.message : String(error);
    }
    this.lastLine = frame.bytes;
    if (kind !== FrameKind.control && this.options.takeEntries !== null) this.lines.push(Buffer.from(frame.bytes));
    return null;
  }

  private takeControl(control: Control, index: number): void {
    if (control.control === 'epoch') {
      this.nodes.set(control.store, control.node);
      return;
    }
    if (control.control !== 'members') return;
    for (const { node, store } of control.voters) this.nodes.set(store, node);
    const { voters, members, removed = [] } = control;
    this.list = { index, voters, members, removed, forced: control.forced === true };
  }

  private async flush(): Promise<void> {
    const { lines, lastLine } = this;
    if (lastLine !== null) this.lastPart = entryOf(lastLine).part;
    this.lastLine = null;
    this.lines = [];
    if (lines.length > 0) await this.options.takeEntries?.(lines);
  }
}

function epochsOf(outline: LogOutline): EpochInspection[] {
  const { epochs } = outline.factsUpTo(outline.lastIndex);
  return epochs.map(({ epoch, reign, index }, at) => {
    const before = outline.seqAt(index - 1);
    const last = outline.seqAt((epochs[at + 1]?.index ?? outline.lastIndex + 1) - 1);
    const [firstSeq, lastSeq] = last > before ? [before + 1, last] : [null, null];
    return { epoch, reign, firstIndex: index, firstSeq, lastSeq };
  });
}
