/** Remembers the newest append that a node has acknowledged to this client, for the reads that must show it. */
import type { BulkReceipt, Receipt } from '../answers';

export interface Write {
  /** Address of the node that acknowledged it, which need not be spelled as in `urls`. */
  readonly baseUrl: string;
  readonly seq: number;
  /** 0: not known. */
  readonly epoch: number;
  /** `overdue`: a read has waited for it in vain, and later ones do not wait. `lost`: the master lacks it. */
  state: 'new' | 'committed' | 'overdue' | 'lost';
}

export class LastWrite {
  private write: Write | null = null;

  /** Null: there is nothing that a read could show. */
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
