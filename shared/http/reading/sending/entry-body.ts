/** Sends a body that consists of one entry, which is larger than a slice. */
import type { SlicedBody } from '#http/sliced-response';
import { type Sending, type Sent, sendRemainder, sendText } from './entry-text';

export class EntryBody implements SlicedBody {
  /** @param bytes the entry's JSON, which is dropped when sending begins */
  constructor(
    private readonly seq: number,
    private bytes: Buffer,
    private readonly sending: Sending,
  ) {}

  async send(): Promise<void> {
    const { remainder } = await this.sendFirstSlices();
    if (remainder !== null) await sendRemainder(remainder, this.sending);
  }

  private sendFirstSlices(): Promise<Sent> {
    const { seq, bytes } = this;
    this.bytes = Buffer.alloc(0);
    const text = { bytes, starts: [0], ends: [bytes.length], trailerBytes: 0, escapes: false, seqAt: () => seq };
    return sendText(text, this.sending);
  }
}
