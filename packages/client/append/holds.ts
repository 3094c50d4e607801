/**
 * Parses resume tokens, and collects those that one request sends in `Rlog-Holds`. The master accepts the
 * request only if its log *holds* the entry of each token, so a restored or replaced log refuses it.
 *
 * A log that holds an entry also holds the earlier entries of the same reign. The token with the highest seq
 * of each reign therefore stands for the others.
 */
import type { Position } from '../position';

/** A parsed resume token. */
export interface ParsedToken {
  readonly text: string;
  readonly seq: number;
  readonly epoch: number;
  /** The reign that wrote the entry, and the identity of its log. */
  readonly origin: string;
  /** The identity of the log, which includes its branch. */
  readonly log: string;
}

/**
 * Matches `SEQ-EPOCH.COMMIT.REIGN.LOG`, in which the epoch and the commit are in base 36. It captures the
 * seq, the epoch, the origin, `REIGN.LOG`, and the log.
 */
const TOKEN = /^([0-9]+)-([0-9a-z]+)\.[0-9a-z]+\.([\w~]*\.([\w~]*))$/;
/** The maximum number of tokens that a master accepts in one request. */
const TOKENS_MAX = 64;
/** Once the header is longer than this, it takes no token of a further reign. Proxies accept 8 KiB. */
const LENGTH_MAX = 4_000;

/** Parses a resume token. Returns null if the text is not a token. */
export function parseToken(text: string): ParsedToken | null {
  const [, seq, epoch = '', origin, log = ''] = TOKEN.exec(text) ?? [];
  return origin === undefined ? null : { text, seq: Number(seq), epoch: Number.parseInt(epoch, 36), origin, log };
}

/**
 * Derives the token of an entry from another token of the same log, by replacing the seq. Returns null unless
 * both belong to the same epoch.
 */
export function deriveToken({ seq, epoch }: Position, other: ParsedToken | null): ParsedToken | null {
  if (other === null || other.epoch !== epoch) return null;
  return { ...other, seq, text: other.text.replace(/^[0-9]+/, String(seq)) };
}

export class Holds {
  private readonly byOrigin = new Map<string, ParsedToken>();
  private length = 0;

  /** Adds a token, if one is given. Returns false, and adds nothing, if the header has no room for it. */
  add(held: ParsedToken | undefined): boolean {
    if (held === undefined) return true;
    const known = this.byOrigin.get(held.origin);
    if (known === undefined) {
      if (this.byOrigin.size >= TOKENS_MAX || this.length > LENGTH_MAX) return false;
      this.length += held.text.length + 2;
    }
    if (known === undefined || known.seq < held.seq) this.byOrigin.set(held.origin, held);
    return true;
  }

  /** The tokens for the header, with the highest seq first. */
  get tokens(): readonly ParsedToken[] {
    return [...this.byOrigin.values()].sort((a, b) => b.seq - a.seq);
  }
}
