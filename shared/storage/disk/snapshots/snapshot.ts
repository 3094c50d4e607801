/**
 * Encodes, verifies and unpacks snapshots. A snapshot has everything that a node needs to hold a log from a
 * base on, and contains no entries. The node fetches the records after the base in the usual way. The format
 * is:
 *
 *     "RLOGSNP1", u32 length of the base, the base as JSON (format/base.ts)
 *     the postings of the client-chosen ids of entries up to the base (indexes/runs/postings.ts), ascending
 *     u32 CRC-32 of all that
 *
 * If the base has format 3, which adds streams, the magic is "RLOGSNP2". The ids are then followed by the
 * stream postings, ascending, and by their number as a u48. These postings hold each stream's newest version,
 * and the newest consumer position stored in the stream.
 *
 * Numbers are big-endian. The base names the salt of the hashes, so another store can use the postings. A
 * snapshot travels in pieces that may begin at any offset, so a lost piece is simply requested again. A
 * backup of a trimmed log also begins with a snapshot (shared/storage/backup/format.ts).
 */
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { LogOutline } from '#protocol/log/outline';
import { damagedFault } from '#storage/storage-fault';
import { type LogBase, writeBase } from '../format/base';
import { IDS, isUpgraded, STREAMS, type StoreLocation } from '../format/files';
import { POSTING_BYTES, type Postings } from '../indexes/runs/postings';
import { writeRun } from '../indexes/runs/run-writer';
import { levelOf } from '../indexes/runs/runs';
import { parseMetadata } from '../io/checked-line';
import { type OpenFile, readRange, withFile } from '../io/file-system';

/** The file name of the snapshot that this node receives. */
export const SNAPSHOT_IN = 'snapshot-in';
/** The file in which releases up to 0.4.0 keep the snapshot that they send. This release only removes it. */
const SNAPSHOT_OUT = 'snapshot-out';

/** The temporary file of `checkSpaceToUnpack`. */
const SPACE_PROBE = 'snapshot-room';
/**
 * The size of an unpacked snapshot relative to its file. Runs add a filter, fence pointers and padding to the
 * postings.
 */
const UNPACKED_SHARE = 1.125;
const UNPACKED_OVERHEAD_BYTES = 32 * 1024;

const MAGIC = 'RLOGSNP1';
const STREAMS_MAGIC = 'RLOGSNP2';
const COUNT_BYTES = 6;
const HEADER_BYTES = MAGIC.length + 4;
const CRC_BYTES = 4;
const CHUNK_BYTES = 1024 * POSTING_BYTES;

/** The place of a snapshot in a file, which may be a backup. */
export interface SnapshotLocation {
  readonly file: OpenFile;
  /** The offset of the snapshot's first byte. */
  readonly from: number;
  readonly size: number;
}

/** An opened snapshot, whose postings are read on demand. */
export interface Snapshot {
  readonly base: LogBase;
  readonly idCount: number;
  /** The postings of the id index, ascending by hash. */
  readonly ids: Postings;
  /** The number of postings of the stream index, which is 0 unless the base has format 3. */
  readonly streamCount: number;
  readonly streams: Postings;
}

/** Encodes the bytes before the postings. `json` is the encoded base. */
export function encodeHeader(base: LogBase, json: Buffer): Buffer {
  const header = Buffer.alloc(HEADER_BYTES);
  header.write(isUpgraded(base) ? STREAMS_MAGIC : MAGIC, 'latin1');
  header.writeUInt32BE(json.length, MAGIC.length);
  return Buffer.concat([header, json]);
}

/**
 * Encodes the bytes after the postings. `streamBytes` is the size of the streams' postings, and `crc` is the
 * checksum of all earlier bytes.
 */
export function encodeTail(base: LogBase, streamBytes: number, crc: number): Buffer {
  const countBytes = isUpgraded(base) ? COUNT_BYTES : 0;
  const tail = Buffer.alloc(countBytes + CRC_BYTES);
  if (countBytes > 0) tail.writeUIntBE(streamBytes / POSTING_BYTES, 0, COUNT_BYTES);
  tail.writeUInt32BE(crc32(tail.subarray(0, countBytes), crc), countBytes);
  return tail;
}

/**
 * Verifies the received snapshot, and resolves with the outline of its base. Rejects with a `StorageError`
 * `damaged` if the snapshot is not intact.
 */
export async function checkSnapshot(location: StoreLocation): Promise<LogOutline> {
  const base = await withSnapshot(location, SNAPSHOT_IN, verifySnapshot);
  const outline = new LogOutline();
  outline.restore(base.outline);
  return outline;
}

/**
 * Writes the indexes and the base of a new store from the received snapshot, and resolves with the base. The
 * folder must hold no store yet. If the snapshot is not intact, this rejects with a `StorageError` `damaged`
 * before it writes anything.
 */
export async function unpackSnapshot(location: StoreLocation, storeId: string): Promise<LogBase> {
  return withSnapshot(location, SNAPSHOT_IN, async (taken) => {
    await verifySnapshot(taken);
    const snapshot = await openSnapshot(taken);
    await beginWithSnapshot(location, storeId, snapshot);
    return snapshot.base;
  });
}

/**
 * Rejects with the system error unless the unpacked snapshot will fit on the disk once `freedBytes` are
 * deleted. It really writes the missing amount, because only a write also tests a quota.
 */
export async function checkSpaceToUnpack(location: StoreLocation, freedBytes: number): Promise<void> {
  const { fileSystem, directory } = location;
  const bytes = await withSnapshot(
    location,
    SNAPSHOT_IN,
    async ({ size }) => size * UNPACKED_SHARE + UNPACKED_OVERHEAD_BYTES - freedBytes,
  );
  const file = await fileSystem.open(join(directory, SPACE_PROBE), 'create');
  try {
    const chunk = randomBytes(CHUNK_BYTES);
    for (let at = 0; at < bytes; at += chunk.length) await file.write(chunk, at);
  } finally {
    await file.close();
    await fileSystem.remove(join(directory, SPACE_PROBE));
  }
}

/** Checks every byte of a snapshot. Rejects with a `StorageError` `damaged` when it is not intact. */
export async function verifySnapshot(location: SnapshotLocation): Promise<LogBase> {
  const { file, from, size } = location;
  const chunk = Buffer.alloc(CHUNK_BYTES);
  let crc = 0;
  for (let offset = 0; offset < size - CRC_BYTES; offset += chunk.length) {
    const part = chunk.subarray(0, Math.min(chunk.length, size - CRC_BYTES - offset));
    await file.read(part, from + offset);
    crc = crc32(part, crc);
  }
  const end = await readRange(file, from + size - CRC_BYTES, CRC_BYTES);
  if (size < HEADER_BYTES + CRC_BYTES || end.readUInt32BE() !== crc) throw damagedFault('a snapshot is corrupt');
  return (await openSnapshot(location)).base;
}

/** Reads the header and the base of a snapshot, which the caller must have verified. */
export async function openSnapshot({ file, from, size }: SnapshotLocation): Promise<Snapshot> {
  const header = await readRange(file, from, HEADER_BYTES);
  const magic = header.toString('latin1', 0, MAGIC.length);
  if (magic !== MAGIC && magic !== STREAMS_MAGIC) throw damagedFault('a snapshot has an unknown format');
  const jsonBytes = header.readUInt32BE(MAGIC.length);
  if (jsonBytes > size - HEADER_BYTES) throw damagedFault('a snapshot is shorter than its header says');
  const json = await readRange(file, from + HEADER_BYTES, jsonBytes);
  const base = parseMetadata(json.toString());
  if (base === null) throw damagedFault('a snapshot has invalid metadata');
  const start = from + HEADER_BYTES + json.length;
  const end = from + size - CRC_BYTES - (magic === STREAMS_MAGIC ? COUNT_BYTES : 0);
  const count = Buffer.alloc(COUNT_BYTES);
  if (magic === STREAMS_MAGIC) await file.read(count, end);
  const streamCount = count.readUIntBE(0, COUNT_BYTES);
  const idCount = Math.floor((end - start) / POSTING_BYTES) - streamCount;
  return {
    base: base.value as LogBase,
    idCount,
    ids: postingsIn(file, start, idCount),
    streamCount,
    streams: postingsIn(file, start + idCount * POSTING_BYTES, streamCount),
  };
}

/**
 * Writes the snapshot's postings as one run for each index, and then its base. The folder must have no
 * indexes.
 */
export async function beginWithSnapshot(
  location: StoreLocation,
  storeId: string,
  { base, idCount, ids, streamCount, streams }: Snapshot,
): Promise<void> {
  const { fileSystem, directory } = location;
  const { salt, outline } = base;
  const writeIndex = async (name: string, postingsMax: number, postings: Postings) => {
    const plan = { storeId, salt, from: 1, to: outline.lastIndex, level: levelOf(postingsMax), postingsMax };
    const folder = join(directory, name);
    await fileSystem.makeDirectory(folder);
    const run = await writeRun(fileSystem, folder, plan, postings);
    await run.close();
  };
  await writeIndex(IDS, idCount, ids);
  if (isUpgraded(base)) await writeIndex(STREAMS, streamCount, streams);
  await writeBase(location, base);
}

/**
 * Removes leftover snapshot files. The caller must first finish any installation of the received snapshot,
 * which needs its file until then. Rejects with the system error.
 */
export async function removeSnapshots({ fileSystem, directory }: StoreLocation): Promise<void> {
  const names = await fileSystem.list(directory);
  for (const name of [SNAPSHOT_IN, SNAPSHOT_OUT, SPACE_PROBE])
    if (names.includes(name)) await fileSystem.remove(join(directory, name));
}

/** Opens the snapshot in the file of this name, calls `use` with it, and closes the file. */
export async function withSnapshot<T>(
  { fileSystem, directory }: StoreLocation,
  name: string,
  use: (snapshot: SnapshotLocation) => Promise<T>,
): Promise<T> {
  return withFile(fileSystem.open(join(directory, name), 'read'), async (file) =>
    use({ file, from: 0, size: await file.size() }),
  );
}

async function* postingsIn(file: OpenFile, start: number, count: number): Postings {
  const chunk = Buffer.alloc(CHUNK_BYTES);
  for (let at = 0; at < count * POSTING_BYTES; at += chunk.length) {
    const part = chunk.subarray(0, Math.min(chunk.length, count * POSTING_BYTES - at));
    await file.read(part, start + at);
    yield part;
  }
}
