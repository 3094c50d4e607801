/** Keeps the larger parts of the filter index in files. The methods reject with the plain system error. */
import { join } from 'node:path';
import { nullIfMissing } from '#process/system-error';
import { FILTERS, type StoreLocation } from '#storage/disk/format/files';
import { type FileSystem, readRange, withFile } from '#storage/disk/io/file-system';
import { Part, type PartFacts } from './part';
import { Recent } from './recent';

/** A part's file is named after its seqs. */
const NAME = /^[0-9]{16}-[0-9]{16}\.part$/;

/** The cache keeps the short reads, for which the system calls cost more than the lookup. */
const CACHE_BYTES = 16 * 2 ** 20;
const CACHED_READ_BYTES_MAX = 32 * 1024;

function partName({ first, last }: PartFacts): string {
  return `${String(first).padStart(16, '0')}-${String(last).padStart(16, '0')}.part`;
}

export class PartFiles {
  private readonly fileSystem: FileSystem;
  private readonly directory: string;
  private readonly cache = new Recent<Buffer>(CACHE_BYTES);
  /** Tells the parts in the cache apart. A name would not do, because its part may be built again. */
  private loadCount = 0;

  /** @param lock is checked before each change of a file */
  constructor(
    { fileSystem, directory }: StoreLocation,
    private readonly lock: { check(): void },
  ) {
    this.fileSystem = fileSystem;
    this.directory = join(directory, FILTERS);
  }

  /** Returns the parts whose footers are readable and intact, in no particular order. They may overlap. */
  async loadAll(): Promise<Part[]> {
    const parts: Part[] = [];
    for (const name of await this.names()) {
      const part = await this.load(name).catch(() => null);
      if (part !== null && partName(part.facts) === name) parts.push(part);
    }
    return parts;
  }

  /** Writes a part. A failure leaves an incomplete file, which `keepOnly` removes. */
  async save(facts: PartFacts, pieces: AsyncIterable<Buffer>): Promise<Part | null> {
    const { fileSystem, directory, lock } = this;
    lock.check();
    const create = () => fileSystem.open(join(directory, partName(facts)), 'create');
    const creating = create().catch(
      (error: unknown) => nullIfMissing(error) ?? fileSystem.makeDirectory(directory).then(create),
    );
    await withFile(creating, async (file) => {
      let position = 0;
      for await (const piece of pieces) {
        await file.write(piece, position);
        position += piece.length;
      }
    });
    return this.load(partName(facts));
  }

  /**
   * Removes the files of all other parts.
   * @param isDurable whether they must stay removed after a power loss
   */
  async keepOnly(parts: readonly Part[], isDurable: boolean): Promise<void> {
    const { fileSystem, directory, lock } = this;
    const kept = new Set(parts.map(({ facts }) => partName(facts)));
    for (const name of (await this.names()).filter((each) => !kept.has(each))) {
      lock.check();
      await fileSystem.remove(join(directory, name)).catch(nullIfMissing);
    }
    if (isDurable) await fileSystem.syncDirectory(directory).catch(nullIfMissing);
  }

  /** The cache may still hold names from parts that were removed. */
  clearCache(): void {
    this.cache.clear();
  }

  private async names(): Promise<readonly string[]> {
    const names = await this.fileSystem.list(this.directory).catch(nullIfMissing);
    return names?.filter((name) => NAME.test(name)) ?? [];
  }

  /** A part opens its file for each read, which takes microseconds. A long log thus needs no descriptors. */
  private async load(name: string): Promise<Part | null> {
    const open = () => this.fileSystem.open(join(this.directory, name), 'read');
    this.loadCount += 1;
    const number = this.loadCount;
    const read = async (start: number, end: number): Promise<Buffer> => {
      const key = `${number} ${start} ${end}`;
      const bytes = this.cache.get(key) ?? (await withFile(open(), (file) => readRange(file, start, end - start)));
      if (bytes.length <= CACHED_READ_BYTES_MAX) this.cache.set(key, bytes);
      return bytes;
    };
    return Part.load(read, await withFile(open(), (file) => file.size()));
  }
}
