/**
 * Scans the segments of a store for inspect.ts: what the records say, up to the first fault, and what is
 * wrong there.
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
  /** '' when the epoch does not begin with its control record. */
  readonly reign: string;
  readonly firstIndex: number;
  /** Null when the epoch has no entry. */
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
  readonly configuration: ConfigurationInspection | null;
  readonly bytes: number;
  readonly tornBytes: number;
  /** Of the last record. */
  readonly lastPart: Part | undefined;
  /** The store id in the segments' headers. */
  readonly storeId: string | null;
  readonly nodeOf: (storeId: string) => string | null;
}

interface WalkOptions extends Pick<ScanParams, 'storeId' | 'synced' | 'commit'> {
  readonly base: LogBase;
  /** An interrupted split: the end of its segment is also in the next one. */
  readonly split: Split | null;
  /** No entry below this seq is handed over. */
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
  const [files, sizes] = [new Map<string, OpenFile>(), new Map<string, number>()];
  const open = async (path: string): Promise<OpenFile> =>
    Object.assign(Object.create(files.get(path) as OpenFile), { close: async () => undefined });
  try {
    // An open file stays readable when a purge removes it, however slowly the entries are taken.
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
  /** The newest record of the current chunk; valid until the next chunk is read. */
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
  const [epochs, configuration] = [epochsOf(outline), configurationOf(outline)];
  return { outline, epochs, configuration, bytes: bytesTotal, tornBytes, lastPart, storeId, nodeOf };
}

/** The masters and the voters that the log names, the oldest first. */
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
