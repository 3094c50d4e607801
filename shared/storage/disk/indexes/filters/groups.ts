/** Decodes the groups in verified blocks of a part (part.ts). */
import { TERM_BYTES_MAX } from './terms';

export class Groups {
  /** The term of the current group is in the first `termLength` bytes. */
  readonly term = Buffer.allocUnsafe(TERM_BYTES_MAX);
  termLength = 0;
  /** The length of the beginning that the current term is known to share with the previous one. */
  private shared = 0;
  private at = 0;
  /** The last offset that was read from the current group, 0 before its first, and -1 after its end. */
  private offset = -1;

  constructor(private readonly bytes: Uint8Array) {}

  /** Moves to the next group. Returns false if there is none. */
  next(): boolean {
    const { bytes, term } = this;
    let { at } = this;
    // Only the end of a group is a zero byte, because no difference is 0.
    if (this.offset >= 0) while (bytes[at++] !== 0);
    if (at >= bytes.length) return false;
    const shared = bytes[at++] as number;
    const termLength = shared + (bytes[at++] as number);
    for (let each = shared; each < termLength; each += 1) term[each] = bytes[at++] as number;
    this.termLength = termLength;
    this.shared = shared;
    this.at = at;
    this.offset = 0;
    return true;
  }

  /** Moves to the next group whose term has this beginning. Returns false if no later group has it. */
  nextWith(beginning: Uint8Array): boolean {
    const { term } = this;
    let matched = 0;
    while (this.next()) {
      // The bytes that are shared with the previous term have been compared already.
      matched = Math.min(matched, this.shared);
      const end = Math.min(this.termLength, beginning.length);
      while (matched < end && term[matched] === beginning[matched]) matched += 1;
      if (matched === beginning.length) return true;
      if (matched < end && (term[matched] as number) > (beginning[matched] as number)) return false;
    }
    return false;
  }

  /** Returns the next offset of the current group, or 0 at its end. It must not be called again after that. */
  nextOffset(): number {
    const { bytes } = this;
    let { at } = this;
    let byte = bytes[at++] as number;
    let difference = byte & 0x7f;
    for (let shift = 7; byte >= 0x80; shift += 7) {
      byte = bytes[at++] as number;
      difference |= (byte & 0x7f) << shift;
    }
    this.at = at;
    this.offset = difference === 0 ? -1 : this.offset + difference;
    return Math.max(0, this.offset);
  }

  /** Whether the current term sorts before the current term of `other`. */
  isBefore({ term, termLength }: Groups): boolean {
    const own = this.term;
    const common = Math.min(this.termLength, termLength);
    for (let at = 0; at < common; at += 1) if (own[at] !== term[at]) return (own[at] as number) < (term[at] as number);
    return this.termLength < termLength;
  }
}
