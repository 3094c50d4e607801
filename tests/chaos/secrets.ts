/**
 * Knows the entries that a chaos run may erase, and which of them it has asked to erase. The checkers judge
 * the log as it was appended, so the blank of such an entry is turned back into its original before they see
 * it. Any other blank or change reaches them as it is.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Entry } from '#protocol/entry';
import { Violation } from '#simulator/checks/violation';
import { filesWith } from '../support/files-with';

const BLANK_HEADERS = { 'rlog-erased': 'true' };

export interface Secret {
  readonly id: string;
  readonly message: string;
}

export class Secrets {
  /** The messages of the entries that a request has selected, by id. The request may have failed. */
  private readonly selected = new Map<string, string>();
  /** The messages that a committed erasure has selected. */
  private readonly erased = new Set<string>();

  get erasedCount(): number {
    return this.erased.size;
  }

  /** Must be called before the request is sent. */
  recordSelected(secrets: readonly Secret[]): void {
    for (const { id, message } of secrets) this.selected.set(id, message);
  }

  recordErased(secrets: readonly Secret[]): void {
    for (const { message } of secrets) this.erased.add(message);
  }

  /** Returns the original if the entry is the blank of a selected one, and otherwise the entry itself. */
  readonly originalOf = (entry: Entry): Entry => {
    const message = this.selected.get(entry.id);
    if (message === undefined || entry.message !== '' || !isDeepStrictEqual(entry.headers, BLANK_HEADERS)) return entry;
    const { headers: _, ...kept } = entry;
    return { ...kept, message };
  };

  /** Applies `originalOf` in place to every entry within the value. */
  restoreIn(value: object): void {
    for (const [key, member] of Object.entries(value)) {
      if (typeof member !== 'object' || member === null) continue;
      if ('ts' in member && 'message' in member) Reflect.set(value, key, this.originalOf(member as Entry));
      else this.restoreIn(member as object);
    }
  }

  /** Throws a `Violation` if any file in the folder has an erased message. */
  checkGoneFrom(folder: string): void {
    const texts = [...this.erased].map((message) => JSON.stringify(message));
    const [file] = filesWith(folder, ...texts);
    if (file !== undefined) throw new Violation('erasure', `${file} in ${folder} has an erased message`);
  }
}
