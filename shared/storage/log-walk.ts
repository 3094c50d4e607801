/**
 * Scans the segments of a store for inspect.ts. It summarizes the records up to the first fault, and reports
 * that fault.
 */
import { join } from 'node:path';
import type { Part } from '#protocol/entry';
import { LogOutline } from '#protocol/log/outline';
import { entryOf, type Voter } from '#protocol/record';
import { type LogBase, pointOf } from './disk/format/base';
import type { StoreLocation } from './disk/format/files';
import { FrameKind } from './disk/format/frame';
import { type OpenFile, withOperations } from './disk/io/file-system';
import { LogScan, type ScanParams } from './disk/segments/log-scan';
import type { Split } from './disk/segments/split';

export interface EpochInspection {
  readonly epoch: number;
  /** The epoch's reign, or '' if the epoch does not begin with its control record. */
  readonly reign: string;
  readonly firstIndex: number;
  /** `firstSeq` and `lastSeq` are null if the epoch has no entry. */
  readonly firstSeq: number | null;
  readonly lastSeq: number | null;
}

export interface ConfigurationInspection {
  readonly index: number;
  readonly voters: readonly Voter[];
  readonly members: readonly string[];
  readonly removed: readonly string[];
  readonly forced: boolean;
}

/** One fault of the store. */
export interface DamageFound {
  readonly file: string;
  /** The offset of the first bad byte, or null if the fault concerns the whole file. */
  readonly offset: number | null;
  /** The index of the record that should be at this place, or null if the fault does not concern a record. */
  readonly record: number | null;
  /** The seq that this record has if it is an entry. */
  readonly seq?: number;
  readonly what: string;
}

/** Receives the JSON lines of intact entries, in order. The scan pauses until the promise resolves. */
export type TakeEntries = (lines: readonly Buffer[]) => Promise<void>;

interface Walked {
  readonly outline: LogOutline;
  readonly epochs: readonly EpochInspection[];
  readonly configuration: ConfigurationInspection | null;
  readonly bytes: number;
  readonly tornBytes: number;
  /** The `part` of the last record, which is its place in an atomic append. */
  readonly lastPart: Part | undefined;
  /** The store id in the segments' headers. */
  readonly storeId: string | null;
  readonly nodeOf: (storeId: string) => string | null;
}

interface WalkOptions extends Pick<ScanParams, 'storeId' | 'synced' | 'commit'> {
  readonly base: LogBase;
  /**
   * The interrupted split of a segment into two files, or null if there is none. The end of that segment is
   * duplicated in the next segment, so the scan skips it.
   */
  readonly split: Split | null;
  /** Entries below this seq are trimmed, and are not passed to `takeEntries`. */
  readonly first: number;
  readonly takeEntries: TakeEntries | null;
  readonly damage: (found: Partial<DamageFound> & { file: string; what: string }) => void;
}

/** Scans the segments up to the first fault. */
export async function walkLog(
  location: StoreLocation,
  names: readonly string[],
  options: WalkOptions,
): Promise<Walked> {
  const { fileSystem, directory } = location;
  const { split } = options;
  const files = new Map<string, OpenFile>();
  const sizes = new Map<string, number>();
  // The scan borrows the files that are opened below, and must not close them.
  const open = async (path: string): Promise<OpenFile> =>
    Object.assign(Object.create(files.get(path) as OpenFile), { close: async () => undefined });
  try {
    // All files are opened first. An open file stays readable even if a purge removes it while a slow
    // `takeEntries` holds up the scan.
    for (const name of names) {
      const file = await fileSystem.open(join(directory, name), 'read');
      files.set(join(directory, name), file);
      sizes.set(name, Math.min(await file.size(), split?.name === name ? split.size : Number.POSITIVE_INFINITY));
    }
    return await walkFiles({ directory, fileSystem: withOperations(fileSystem, { open }) }, sizes, options);
  } finally {
    for (const file of files.values()) await file.close();
  }
}

async function walkFiles(location: StoreLocation, sizes: ScanParams['sizes'], options: WalkOptions): Promise<Walked> {
  const { base, first, takeEntries, damage } = options;
  const outline = new LogOutline();
  outline.restore(base.outline);
  const lines: Buffer[] = [];
  /** The newest record of the current chunk. Its bytes are valid until the next chunk is read. */
  let lastLine: Uint8Array | null = null;
  let lastPart: Part | undefined;
  const { bytesTotal, tornBytes, storeIds } = await new LogScan({
    ...{ ...location, ...options, sizes, outline, base: pointOf(base) },
    onFrame({ kind, seq, bytes }) {
      lastLine = bytes;
      if (kind !== FrameKind.control && seq >= first && takeEntries !== null) lines.push(Buffer.from(bytes));
    },
    onFault(fault) {
      damage(fault);
      // The result false ends the scan.
      return false;
    },
    async onChunk() {
      if (lastLine !== null) lastPart = entryOf(lastLine).part;
      lastLine = null;
      if (lines.length > 0) await takeEntries?.(lines.splice(0));
    },
  }).run();
  const [storeId = null] = storeIds;
  const nodeOf = (store: string): string | null =>
    storesIn(outline).findLast((each) => each.store === store)?.node ?? null;
  const epochs = epochsOf(outline);
  const configuration = configurationOf(outline);
  return { outline, epochs, configuration, bytes: bytesTotal, tornBytes, lastPart, storeId, nodeOf };
}

/** Returns the masters and voters that the log's control records name, oldest first. */
function storesIn(outline: LogOutline): Voter[] {
  return outline.factsUpTo(outline.lastIndex).controls.flatMap(({ control }) => {
    if (control.control === 'epoch') return [control];
    return control.control === 'members' ? control.voters : [];
  });
}

function configurationOf(outline: LogOutline): ConfigurationInspection | null {
  const { index, members: configuration } = outline.newestConfiguration();
  if (configuration === null) return null;
  const { voters, members, removed = [] } = configuration;
  return { index, voters, members, removed, forced: configuration.forced === true };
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
