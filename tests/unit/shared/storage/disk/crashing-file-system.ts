/**
 * A file system in memory that can be stopped at any operation, as a killed process or a power loss
 * would stop it.
 *
 * What was written is volatile until it is synced: the bytes of a file by its `sync`, names by
 * `syncDirectory`. `afterCrash` makes the file system that a restart would find. After a *kill*
 * everything written is there, the write that was under way torn at some byte. After a *power loss*
 * each unsynced write is there, torn at some byte, there in some of its 512-byte sectors only (the
 * others old, or zeros where the file was extended), or gone; and unsynced names are there or not.
 *
 * It can also run out of space, fail a sync, and damage bytes. An unreadable sector fails each read, and each
 * write or truncation that covers only a part of it, as under the kernel's page cache.
 */
import { dirname, sep } from 'node:path';
import { type FileSystem, type OpenDirectory, type OpenFile, SECTOR_BYTES } from '#storage/disk/io/file-system';

export type CrashKind = 'kill' | 'power loss';

/** A number in [0, 1). */
export type Random = () => number;

type Change = { readonly at: number; readonly bytes: Buffer } | { readonly size: number };

/** Reads of whole sectors fail for a while, or until they are rewritten. Their bytes stay. */
export interface ReadError {
  readonly start: number;
  readonly end: number;
  /** Left out: every read fails. */
  readonly fails?: () => boolean;
  /** Otherwise a write of a part of a sector fails too. */
  readonly isWritable?: boolean;
}

class Inode {
  content: Buffer = Buffer.alloc(0);
  synced: Buffer = Buffer.alloc(0);
  unsynced: Change[] = [];
  /** Offsets of sectors. */
  unreadable: readonly number[] = [];
  readErrors: readonly ReadError[] = [];

  checkWritable(edge: number): void {
    if (edge % SECTOR_BYTES !== 0) this.checkReadable(edge, edge, true);
  }

  checkReadable(start: number, end: number, isWrite = false): void {
    const errors = this.readErrors.filter((each) => each.start < end && start < each.end);
    if (errors.some(({ fails, isWritable }) => (isWrite ? !isWritable : (fails?.() ?? true))))
      throw systemError('EIO', 'read');
    if (this.unreadable.some((at) => at < end && start < at + SECTOR_BYTES)) throw systemError('EIO', 'read');
  }

  apply(change: Change): void {
    const [start, end] = 'size' in change ? [change.size, Infinity] : [change.at, change.at + change.bytes.length];
    this.unreadable = this.unreadable.filter((at) => at < start || at + SECTOR_BYTES > end);
    this.readErrors = this.readErrors.filter((each) => each.start < start || each.end > end);
    this.content = applied(this.content, change);
    this.unsynced.push(change);
  }
}

type Names = Map<string, Inode>;
type NameChange = (names: Names) => void;

export class Crashed extends Error {}

export class CrashingFileSystem implements FileSystem {
  /** Operations that change something so far. */
  operations = 0;
  /** The operation that does not come back; 0: none. */
  crashAt = 0;
  /** Bytes that files may still grow by. */
  space = Number.POSITIVE_INFINITY;
  /** Files and folders that can still be opened. */
  descriptors = Number.POSITIVE_INFINITY;
  /** The operation that this names fails as a whole. */
  failing: 'sync' | 'read' | 'write' | 'rename' | 'syncDirectory' | null = null;
  isCrashed = false;
  private torn: { readonly inode: Inode; readonly change: Change } | null = null;

  private nameChanges: { readonly directory: string; readonly change: NameChange }[] = [];

  private constructor(
    private readonly names: Names,
    private readonly syncedNames: Names,
  ) {}

  static empty(): CrashingFileSystem {
    return new CrashingFileSystem(new Map(), new Map());
  }

  /** Files with these contents, all of it synced. */
  private holding(names: Names, contentOf: (inode: Inode) => Buffer): CrashingFileSystem {
    const inodes = [...names].map(([path, former]): [string, Inode] => {
      const [inode, content] = [new Inode(), contentOf(former)];
      inode.content = Buffer.from(content);
      inode.synced = Buffer.from(content);
      inode.unreadable = former.unreadable;
      inode.readErrors = former.readErrors;
      return [path, inode];
    });
    return new CrashingFileSystem(new Map(inodes), new Map(inodes));
  }

  async makeDirectory(): Promise<void> {
    this.step();
  }

  async list(path: string): Promise<readonly string[]> {
    const inside = [...this.names.keys()].filter((name) => name.startsWith(`${keyOf(path)}/`));
    return [...new Set(inside.map((name) => name.slice(path.length + 1).split('/', 1)[0] ?? ''))];
  }

  async open(path: string, mode: Parameters<FileSystem['open']>[1]): Promise<OpenFile> {
    this.takeDescriptor();
    if (mode === 'create') {
      this.step();
      const existing = this.names.get(keyOf(path));
      if (existing === undefined) {
        const inode = new Inode();
        this.changeNames(path, (names) => names.set(keyOf(path), inode));
      } else {
        existing.apply({ size: 0 });
      }
    }
    const inode = this.names.get(keyOf(path));
    if (inode === undefined) throw systemError('ENOENT', path);
    return this.fileOf(inode);
  }

  async readAll(path: string): Promise<Buffer | null> {
    const inode = this.names.get(keyOf(path));
    inode?.checkReadable(0, Infinity);
    return inode === undefined ? null : Buffer.from(inode.content);
  }

  async rename(fromPath: string, toPath: string): Promise<void> {
    const [from, to] = [keyOf(fromPath), keyOf(toPath)];
    this.step('rename');
    const inode = this.names.get(from);
    if (inode === undefined) return this.renameDirectory(from, to);
    this.changeNames(to, (names) => {
      names.delete(from);
      names.set(to, inode);
    });
  }

  private renameDirectory(from: string, to: string): void {
    const isInside = (name: string) => name.startsWith(`${from}/`);
    if (![...this.names.keys()].some(isInside)) throw systemError('ENOENT', from);
    this.changeNames(to, (names) => {
      for (const [name, inode] of [...names].filter(([name]) => isInside(name))) {
        names.delete(name);
        names.set(to + name.slice(from.length), inode);
      }
    });
  }

  async remove(path: string): Promise<void> {
    this.step();
    if (!this.names.has(keyOf(path))) throw systemError('ENOENT', path);
    this.space += this.sizeOf(path);
    this.changeNames(path, (names) => names.delete(keyOf(path)));
  }

  async removeDirectory(path: string): Promise<void> {
    await this.syncDirectory(path);
    if ((await this.list(path)).length > 0) throw systemError('ENOTEMPTY', path);
  }

  async syncDirectory(path: string): Promise<void> {
    this.step('syncDirectory');
    for (const { change } of this.nameChanges.filter(({ directory }) => directory === keyOf(path)))
      change(this.syncedNames);
    this.nameChanges = this.nameChanges.filter(({ directory }) => directory !== keyOf(path));
  }

  async openDirectory(path: string): Promise<OpenDirectory> {
    this.takeDescriptor();
    return { sync: () => this.syncDirectory(path), close: async () => this.giveDescriptor() };
  }

  paths(): string[] {
    return [...this.names.keys()].sort();
  }

  sizeOf(path: string): number {
    return this.names.get(keyOf(path))?.content.length ?? 0;
  }

  contentOf(path: string): Buffer {
    return Buffer.from(this.names.get(keyOf(path))?.content ?? []);
  }

  flipBit(path: string, byte: number, bit: number): void {
    const content = this.names.get(keyOf(path))?.content;
    if (content !== undefined) content[byte] = (content[byte] ?? 0) ^ (1 << bit);
  }

  /** Changes bytes on the disk itself, within the file's size. Null: their sector becomes unreadable. */
  corrupt(path: string, at: number, bytes: Buffer | null): void {
    const inode = this.names.get(keyOf(path)) as Inode;
    if (bytes === null) inode.unreadable = [...inode.unreadable, at];
    for (const content of [inode.content, inode.synced])
      if (at < content.length) (bytes ?? Buffer.alloc(SECTOR_BYTES, '?')).copy(content, at);
  }

  failReads(path: string, error: ReadError): void {
    const inode = this.names.get(keyOf(path)) as Inode;
    for (let { start } = error; start < error.end; start += SECTOR_BYTES)
      inode.readErrors = [...inode.readErrors, { ...error, start, end: start + SECTOR_BYTES }];
  }

  readErrorsOf(path: string): readonly ReadError[] {
    return this.names.get(keyOf(path))?.readErrors ?? [];
  }

  /** Returns the offsets of the sectors that fail every read until a write covers them whole. */
  unreadableSectorsOf(path: string): readonly number[] {
    return this.names.get(keyOf(path))?.unreadable ?? [];
  }

  endReadErrors(): void {
    for (const inode of [...this.names.values(), ...this.syncedNames.values()]) inode.readErrors = [];
  }

  /** An independent copy in which everything is synced. */
  copy(): CrashingFileSystem {
    return this.holding(this.names, (inode) => inode.content);
  }

  /**
   * What a restart finds. After a kill it shares the files with this one, and what is unsynced
   * still is; this one is of no more use.
   */
  afterCrash(kind: CrashKind, random: Random): CrashingFileSystem {
    if (kind === 'kill') return this.afterKill(random);
    return this.holding(this.namesAfterPowerLoss(random), (inode) => this.contentAfter(inode, random));
  }

  private afterKill(random: Random): CrashingFileSystem {
    const { torn } = this;
    if (torn !== null && 'at' in torn.change) {
      const { at, bytes } = torn.change;
      torn.inode.apply({ at, bytes: bytes.subarray(0, Math.floor(random() * (bytes.length + 1))) });
    }
    this.isCrashed = true;
    const left = new CrashingFileSystem(this.names, this.syncedNames);
    left.nameChanges = this.nameChanges;
    return left;
  }

  private contentAfter(inode: Inode, random: Random): Buffer {
    const torn = this.torn?.inode === inode ? [this.torn.change] : [];
    let content = inode.synced;
    for (const change of [...inode.unsynced, ...torn]) {
      const fate = random();
      if (fate < 0.35) content = applied(content, change);
      else if (fate < 0.6) content = tornAtByte(content, change, random);
      else if (fate < 0.8) content = tornInSectors(content, change, random);
      else return content;
    }
    return content;
  }

  private namesAfterPowerLoss(random: Random): Names {
    const names = new Map(this.syncedNames);
    const kept = Math.floor(random() * (this.nameChanges.length + 1));
    for (const { change } of this.nameChanges.slice(0, kept)) change(names);
    return names;
  }

  private changeNames(path: string, change: NameChange): void {
    change(this.names);
    this.nameChanges.push({ directory: dirname(keyOf(path)), change });
  }

  private fileOf(inode: Inode): OpenFile {
    const read = (into: Uint8Array, position: number): number => {
      inode.checkReadable(position, position + into.length);
      const part = inode.content.subarray(position, position + into.length);
      into.set(part);
      return part.length;
    };
    return {
      write: async (bytes, at) => {
        const change = { at, bytes: Buffer.from(bytes) };
        for (const edge of bytes.length === 0 ? [] : [at, at + bytes.length]) inode.checkWritable(edge);
        this.step('write', () => {
          this.torn = { inode, change };
        });
        const growth = Math.max(at + bytes.length - inode.content.length, 0);
        // The last sector of a file is allocated whole.
        const isLastSector = at % SECTOR_BYTES === 0 && bytes.length === SECTOR_BYTES && growth < SECTOR_BYTES;
        if (isLastSector) this.space = Math.max(this.space, growth);
        if (growth > this.space) {
          inode.apply({ at, bytes: change.bytes.subarray(0, bytes.length - growth + this.space) });
          this.space = 0;
          throw systemError('ENOSPC', 'write');
        }
        this.space -= growth;
        inode.apply(change);
      },
      read: async (into, position) => {
        if (this.failing === 'read') throw systemError('EIO', 'read');
        return read(into, position);
      },
      readSync: read,
      sync: async () => {
        this.step('sync');
        inode.synced = inode.content;
        inode.unsynced = [];
      },
      truncate: async (size) => {
        inode.checkWritable(size);
        this.step();
        this.space += Math.max(inode.content.length - size, 0);
        inode.apply({ size });
      },
      size: async () => inode.content.length,
      close: async () => this.giveDescriptor(),
    };
  }

  private takeDescriptor(): void {
    if (this.descriptors === 0) throw systemError('EMFILE', 'open');
    this.descriptors -= 1;
  }

  private giveDescriptor(): void {
    this.descriptors += 1;
  }

  private step(kind: CrashingFileSystem['failing'] = null, onCrash: () => void = () => undefined): void {
    if (this.isCrashed) throw new Crashed('gone');
    this.operations += 1;
    if (this.operations === this.crashAt) {
      this.isCrashed = true;
      onCrash();
      throw new Crashed(`crashed at operation ${this.crashAt}`);
    }
    if (kind !== null && this.failing === kind) throw systemError('EIO', kind);
  }
}

/** Windows takes either separator. Names are kept with slashes, as the tests write them. */
function keyOf(path: string): string {
  return path.replaceAll(sep, '/');
}

function applied(content: Buffer, change: Change): Buffer {
  if ('size' in change) {
    const cut = Buffer.alloc(change.size);
    content.copy(cut);
    return cut;
  }
  const next = Buffer.alloc(Math.max(content.length, change.at + change.bytes.length));
  content.copy(next);
  change.bytes.copy(next, change.at);
  return next;
}

function tornAtByte(content: Buffer, change: Change, random: Random): Buffer {
  if ('size' in change) return random() < 0.5 ? content : applied(content, change);
  const length = Math.floor(random() * (change.bytes.length + 1));
  return length === 0 ? content : applied(content, { at: change.at, bytes: change.bytes.subarray(0, length) });
}

function tornInSectors(content: Buffer, change: Change, random: Random): Buffer {
  if ('size' in change) return content;
  const { at, bytes } = change;
  let next = applied(content, { at: at + bytes.length, bytes: Buffer.alloc(0) });
  for (let from = 0; from < bytes.length;) {
    const end = Math.min(bytes.length, from + 512 - ((at + from) % 512));
    if (random() < 0.5) next = applied(next, { at: at + from, bytes: bytes.subarray(from, end) });
    from = end;
  }
  return next;
}

function systemError(code: string, what: string): Error {
  return Object.assign(new Error(`${code}: ${what}`), { code });
}
