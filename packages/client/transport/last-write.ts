/**
 * Remembers the newest append that a node has acknowledged to this client. read/own-writes.ts uses it to make
 * the client's reads show its own writes.
 */
import type { BulkReceipt, Receipt } from '../answers';

export interface Write {
  /**
   * The address of the node that acknowledged the append. After a redirect, it may differ from the address
   * under which the client's `urls` list that node.
   */
  readonly baseUrl: string;
  readonly seq: number;
  /** The entry's epoch, or 0 if the receipt names none. */
  readonly epoch: number;
  /**
   * The progress of the write, as reads have seen it. `overdue` means that a read has waited for the write in
   * vain, so later reads only check briefly. `lost` means that the master does not have the write.
   */
  state: 'new' | 'committed' | 'overdue' | 'lost';
}

export class LastWrite {
  private write: Write | null = null;

  /** The write that reads should show, or null if there is none or it was lost. */
  get current(): Write | null {
    return this.write?.state === 'lost' ? null : this.write;
  }

  record(baseUrl: string, receipt: Receipt | BulkReceipt): void {
    const { current } = this;
    const { epoch = 0, repeated } = receipt;
    const seq = 'last' in receipt ? receipt.last : receipt.seq;
    // After a failover or a restore, a new entry can have a lower seq.
    const isOfOtherMaster = !repeated && epoch > 0 && epoch !== current?.epoch;
    if (seq > (current?.seq ?? 0) || isOfOtherMaster) this.write = { baseUrl, seq, epoch, state: 'new' };
  }
}
