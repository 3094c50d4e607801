/**
 * Writes the slices of one response, and tells when its client has taken them. A slice counts as taken once
 * the kernel has it.
 *
 * A reader often has more in hand than one slice, because it has read a whole chunk. It may keep that
 * *read-ahead* only while its client takes each slice promptly. Otherwise it drops the read-ahead, and reads
 * it again later. A slow reader thus holds one slice, and no reader ever waits for another one's memory.
 */
import type { ServerResponse } from 'node:http';
import { onClose } from '#http/on-close';
import { CROWDED_SLICE_BYTES, SLICE_BYTES } from './chunks';

/** A client is prompt if it takes a slice within this time. */
const PROMPT_MS = 50;
/** The most read-ahead that all readers of one kind keep while they wait to see whether a client is prompt. */
export const AHEAD_BYTES_MAX = 16 * 2 ** 20;

/** This many readers of one kind that wait for their clients are a crowd. */
const CROWD = 64;
/** The kernel buffers less than this for a socket, so a client that has taken more is really reading. */
const BUFFERED_BYTES_MAX = 8 * 2 ** 20;

/** The readers of one kind share these counts. */
export interface ReadAhead {
  /** The bytes that the readers keep as read-ahead. */
  bytes: number;
  /** The number of readers that have dropped it, and wait for their clients. */
  behindCount: number;
}

export class Outlet {
  /** Whether the client was not prompt with its last slice. */
  isSlow = false;
  writtenBytes = 0;
  /** The number of writes whose callback has not run. */
  private writes = 0;
  /** Ends the current wait for the client. It is null while there is no wait. */
  private wake: (() => void) | null = null;

  constructor(
    private readonly response: ServerResponse,
    private readonly ahead: ReadAhead,
  ) {
    onClose(response, () => this.wake?.());
  }

  /**
   * Whether the client has yet to take something. That includes the earlier response if the request is
   * pipelined, because this response has no socket until then.
   */
  get isBehind(): boolean {
    const { socket, writableLength } = this.response;
    return socket === null || (this.writes > 0 && writableLength > 0);
  }

  /**
   * The size for the next slices of a long text. In a crowd, only clients that are known to be fast get whole
   * ones. Small slices cost more work for each byte, so they are not used sooner.
   */
  get sliceBytes(): number {
    const isFast = !this.isSlow && this.writtenBytes > BUFFERED_BYTES_MAX;
    return isFast || this.ahead.behindCount < CROWD ? SLICE_BYTES : CROWDED_SLICE_BYTES;
  }

  /** The caller must not change the slice until the client has taken it. */
  write(slice: Uint8Array | string): void {
    const { response } = this;
    const { socket } = response;
    const startMs = performance.now();
    this.writes += 1;
    this.writtenBytes += slice.length;
    // Node would postpone the system call to the next tick, and `isBehind` could not tell its outcome yet.
    socket?.cork();
    response.write(slice, () => {
      this.writes -= 1;
      this.isSlow = performance.now() - startMs > PROMPT_MS;
      if (this.writes === 0) this.wake?.();
    });
    socket?.uncork();
  }

  /** Resolves when the client has taken everything, or has left. */
  async whenTaken(): Promise<void> {
    if (this.response.socket === null) this.response.once('socket', () => this.wake?.());
    this.ahead.behindCount += 1;
    while (this.isBehind && !this.response.closed) await this.nextEvent();
    this.ahead.behindCount -= 1;
  }

  /**
   * Resolves with whether the client takes everything promptly. If it does not, the caller must drop its
   * read-ahead before it waits any longer.
   * @param aheadBytes the memory that the caller keeps meanwhile
   */
  async isPrompt(aheadBytes: number): Promise<boolean> {
    const { ahead, response } = this;
    if (this.isBehind && !response.closed && ahead.bytes + aheadBytes <= AHEAD_BYTES_MAX) {
      ahead.bytes += aheadBytes;
      const timer = setTimeout(() => this.wake?.(), PROMPT_MS);
      await this.nextEvent();
      clearTimeout(timer);
      ahead.bytes -= aheadBytes;
    }
    return !this.isBehind && !response.destroyed;
  }

  private nextEvent(): Promise<void> {
    return new Promise((resolve) => {
      this.wake = () => {
        this.wake = null;
        resolve();
      };
    });
  }
}
