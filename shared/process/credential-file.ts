/** Reads credentials from files that may be replaced while the process runs. */
import { statSync } from 'node:fs';
import { observeFile, rememberFile } from './file-kind';
import { decoderFor, ENCODING_ADVICE } from './text-decoder';

/** Decodes the content of a file. Throws an `Error` that gives the cause and quotes none of the content. */
export function decodeText(bytes: Uint8Array): string {
  const decoder = decoderFor(bytes);
  let text: string;
  try {
    text = decoder.decode(bytes);
  } catch (cause) {
    throw new Error(`the file is not valid ${decoder.encoding.toUpperCase()}: ${ENCODING_ADVICE}`, { cause });
  }
  if (text.includes('\0')) throw new Error(`the file has a NUL, so it is not plain text: ${ENCODING_ADVICE}`);
  return text;
}

/**
 * A credential that is read from its file at each use. While the file is unusable, the last valid value
 * applies.
 */
export class CredentialFile<Value> {
  #value: Value;
  /**
   * The reason that was last passed to `onUnusable`, or null if none was reported since the last good read.
   */
  #reportedReason: string | null = null;

  /** @param read throws if the file is unusable; the constructor passes that error on */
  constructor(
    readonly file: string,
    private readonly read: (file: string) => Value,
  ) {
    rememberFile(file);
    this.#value = read(file);
  }

  /**
   * Reads the file again, and returns the newest valid value.
   *
   * @param onUnusable is called when the file becomes unusable, and again when the reason changes
   */
  current(onUnusable?: (facts: { files: readonly string[]; reason: string }) => void): Value {
    try {
      const stats = statSync(this.file);
      observeFile(this.file, stats);
      // A pipe, as in `<(vault read …)`, can be read only once.
      if (stats.isFile()) this.#value = this.read(this.file);
      this.#reportedReason = null;
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      if (onUnusable !== undefined && reason !== this.#reportedReason) {
        this.#reportedReason = reason;
        onUnusable({ files: [this.file], reason });
      }
    }
    return this.#value;
  }
}
