/**
 * Holds the rule for reloading an *access file*, which is a token file or GRANTS_FILE.
 *
 * An access file that stays empty or missing admits nobody, because that is how an operator revokes. After
 * any other failure the previous content stays in force, so that a typing error locks nobody out.
 */
import { statSync } from 'node:fs';
import { decodeText } from './credential-file';
import { readNamedFile } from './file-error';
import { ADMITS_NOBODY, CANNOT_RELOAD } from './file-warnings';
import { systemErrorCode } from './system-error';

/** Editors and deployment tools empty or remove a file for a moment while they rewrite it. */
const VACANT_MS_MAX = 10_000;

/** An access file is empty or missing. */
export class VacantFile extends Error {}

/** An access file has been empty or missing for so long that it admits nobody. */
export class RevokedFile extends Error {}

/**
 * Returns the text of an access file.
 *
 * @param emptyFault is the message for a file that holds at most white space
 * @throws VacantFile, or an `Error` for any other reason why the file cannot be read
 */
export function readAccessFile(file: string, emptyFault: string): string {
  let bytes: Buffer;
  try {
    bytes = readNamedFile(file);
  } catch (error) {
    const { message, cause } = error as Error;
    throw ['ENOENT', 'ENOTDIR'].includes(systemErrorCode(cause) ?? '') ? new VacantFile(message, { cause }) : error;
  }
  const text = decodeText(bytes);
  if (text.trim() !== '') return text;
  // On macOS, a second read of `/dev/fd/N` continues at the end of the file, which is not empty.
  const isReadWhole = bytes.length >= (statSync(file, { throwIfNoEntry: false })?.size ?? 0);
  throw isReadWhole ? new VacantFile(emptyFault) : new Error(emptyFault);
}

/** The outcome of the reloads of one access file. */
export class Reloads {
  /** The reason why the last reload failed, or null if it succeeded. */
  failure: string | null = null;
  /** Whether the file admits nobody. Only a successful reload ends that. */
  isRevoked = false;
  /** The time since which every reload has found the file empty or missing, or null if the last did not. */
  private vacantSinceMs: number | null = null;

  constructor(private readonly variable: string) {}

  /** The warnings for `/health`. */
  get warnings(): readonly string[] {
    const { variable, failure } = this;
    if (failure === null) return [];
    if (!this.isRevoked) return [`${variable} ${CANNOT_RELOAD}, so its previous content applies: ${failure}`];
    return [`${variable} ${ADMITS_NOBODY}, and the node would not start: ${failure}`];
  }

  /**
   * Runs one reload, and passes its error on. While the file admits nobody, that is a `RevokedFile`.
   *
   * @param load must quote no token in its errors, because every caller can read them in `/health`
   */
  run(load: () => void): void {
    try {
      load();
      this.failure = null;
      this.isRevoked = false;
      this.vacantSinceMs = null;
    } catch (error) {
      const now = performance.now();
      this.failure = (error as Error).message;
      this.vacantSinceMs = error instanceof VacantFile ? (this.vacantSinceMs ?? now) : null;
      this.isRevoked ||= now - (this.vacantSinceMs ?? now) >= VACANT_MS_MAX;
      throw this.isRevoked ? new RevokedFile(this.failure, { cause: error }) : error;
    }
  }
}
