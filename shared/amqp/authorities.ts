/**
 * Reads the CA certificates against which the broker's certificate is verified. The file is read for each new
 * connection, so it can be replaced without a restart. While the file is unusable, its last good content
 * applies.
 */
import { readCertificates } from '#process/certificate-files';
import { observeFile } from '#process/file-kind';
import type { Trace } from './trace';

export class Authorities {
  private last: Buffer | null = null;
  /** The error of the last read, or null if it succeeded. The same error is not logged twice in a row. */
  private trouble: string | null = null;

  /** @param file the path of the CA file, or null to use Node's default CAs */
  constructor(
    private readonly file: string | null,
    private readonly trace: Trace,
  ) {}

  /** Returns the certificates, or null for Node's default CAs. Throws if the file has never been usable. */
  read(): Buffer | null {
    if (this.file === null) return null;
    observeFile(this.file);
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
