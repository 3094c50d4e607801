/**
 * Reads the authorities that the broker's certificate may be of. The file is read for every
 * connection, so that a new one counts from the next on; while it cannot be used, what was read
 * last stays in force.
 */
import { readCertificates } from '#process/certificate-files';
import type { Trace } from './trace';

/** The authorities in one file. */
export class Authorities {
  private last: Buffer | null = null;
  /** What was wrong with the file when it was last read, and logged; null: nothing. */
  private trouble: string | null = null;

  /** @param file null: the authorities that Node knows */
  constructor(
    private readonly file: string | null,
    private readonly trace: Trace,
  ) {}

  /** Null for those that Node knows. Throws an `Error` while the file was never good. */
  read(): Buffer | null {
    if (this.file === null) return null;
    try {
      this.last = readCertificates(this.file);
      this.trouble = null;
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      if (reason !== this.trouble) this.trace('warn', 'settings.file-unusable', { files: [this.file], reason });
      this.trouble = reason;
      if (this.last === null) throw error;
    }
    return this.last;
  }
}
