/**
 * Bounds what the readers of `GET /messages` that do not follow the log hold of a node: how many
 * they are, and the bytes that were read for them and not taken yet. A reader that takes nothing is
 * cut off by the app (`stalledMs`), and what it held is given back with its connection.
 */
import type { ServerResponse } from 'node:http';
import { onClose } from '#http/on-close';
import { overloaded, Places } from '#http/places';
import { ProblemError } from '#http/problem';
import { CHUNK_BYTES, SMALL_CHUNK_BYTES } from './chunks';

/** One answer that is being sent. */
export interface Read {
  /** Bytes of entries to read at a time. */
  readonly chunkBytes: number;
  /** Says how many bytes are held for it now. */
  hold(bytes: number): void;
}

/** All answers of a node with entries that are being sent. */
export class Reads {
  private readonly places: Places;
  private bytes = 0;

  constructor(private readonly limits: { readonly readersMax: number; readonly readBytesMax: number }) {
    this.places = new Places(limits.readersMax, 'reads are being sent');
  }

  /**
   * Counts one more, until `response` closes. Throws a `ProblemError` (503 `overloaded`) when there
   * is no room for it.
   * @param count of the reads that share the response
   */
  begin(response: ServerResponse, count = 1): Read {
    const { readBytesMax } = this.limits;
    if (this.bytes >= readBytesMax) throw new ProblemError(overloaded(`${this.bytes} bytes wait for slow readers`));
    const chunkBytes = this.bytes < readBytesMax / 2 ? CHUNK_BYTES : SMALL_CHUNK_BYTES;
    this.places.take(count);
    let held = 0;
    const hold = (bytes: number) => {
      if (response.closed) return;
      this.bytes += bytes - held;
      held = bytes;
    };
    onClose(response, () => {
      this.bytes -= held;
      this.places.give(count);
    });
    return { chunkBytes, hold };
  }
}
