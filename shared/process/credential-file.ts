/** Reads credentials from files that may be replaced while the process runs. */
import { statSync } from 'node:fs';

/** Decodes UTF-8, or the UTF-16 that PowerShell's `>` writes, and drops a byte order mark. */
export function decodeText(bytes: Uint8Array): string {
  return new TextDecoder(encodingOf(bytes)).decode(bytes);
}

/**
 * Detects the encoding from the first two bytes. Without a byte order mark, UTF-16 is recognised by the NUL
 * byte in its first character.
 */
export function encodingOf([first, second]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if ((first === 0xff && second === 0xfe) || second === 0) return 'utf-16le';
  return (first === 0xfe && second === 0xff) || first === 0 ? 'utf-16be' : 'utf-8';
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
    this.#value = read(file);
  }

  /**
   * Reads the file again, and returns the newest valid value.
   *
   * @param onUnusable is called when the file becomes unusable, and again when the reason changes
   */
  current(onUnusable?: (facts: { files: readonly string[]; reason: string }) => void): Value {
    try {
      // A pipe, as in `<(vault read …)`, can be read only once.
      if (statSync(this.file).isFile()) this.#value = this.read(this.file);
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
