/** A file system on a loop device, whose bits can flip beneath the page cache. */
import { execFileSync } from 'node:child_process';
import {
  closeSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** With `btrfs`, a flipped bit is an unreadable sector. */
const TYPE = process.env.RLOG_TEST_FILE_SYSTEM || 'ext4';

const run = (command: string, ...args: string[]) => execFileSync(command, args, { stdio: 'pipe' });

export class LoopDisk {
  private readonly folder = mkdtempSync(join(tmpdir(), 'rlog-loop-'));
  private readonly image = join(this.folder, 'image');
  private readonly mountPoint = join(this.folder, 'mounted');
  readonly dataDir = join(this.mountPoint, 'data');

  /** @param isCached the file system accepts direct reads, and serves them from the page cache */
  constructor(isCached = false) {
    try {
      mkdirSync(this.mountPoint);
      writeFileSync(this.image, '');
      truncateSync(this.image, (TYPE === 'ext4' ? 32 : 128) * 2 ** 20);
      run(`mkfs.${TYPE}`, '-q', this.image);
      const caching = TYPE === 'ext4' ? 'data=journal' : 'compress-force';
      run('mount', '-o', isCached ? `loop,${caching}` : 'loop', this.image, this.mountPoint);
    } catch (error) {
      rmSync(this.folder, { recursive: true });
      throw error;
    }
  }

  /** Flips a bit wherever the device has these bytes. */
  flip(text: string): void {
    run('sync', '-f', this.mountPoint);
    const bytes = readFileSync(this.image);
    if (!bytes.includes(text)) throw new Error(`${text} is not on the device`);
    const file = openSync(this.image, 'r+');
    for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 1))
      writeSync(file, Buffer.of(bytes.readUInt8(at) ^ 1), 0, 1, at);
    closeSync(file);
  }

  /** No file may be open. */
  dropCache(): void {
    run('umount', this.mountPoint);
    run('mount', '-o', 'loop', this.image, this.mountPoint);
  }

  remove(): void {
    run('umount', '-l', this.mountPoint);
    rmSync(this.folder, { recursive: true });
  }
}

/** Why this machine cannot mount one; null: it can. */
export function whyNoLoopDisk(): string | null {
  try {
    new LoopDisk().remove();
    return null;
  } catch (error) {
    return `no ${TYPE} can be mounted on a loop device: ${String(error).trim()}`;
  }
}
