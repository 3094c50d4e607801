/**
 * Gives each leadership an empty lease table when it opens, and drops the table when it ends. A *leadership*
 * is the time for which this master leads in one epoch. It *opens* when it may accept appends, which is
 * normally when its epoch record is committed.
 *
 * A *lease* tells a standby consumer that another instance of the consumer is alive. Leases are advisory and
 * exist only in the master's memory. A new table gives the holders time to renew their leases before it lets
 * a standby claim one (lease-table.ts).
 */
import { type Refused, refused } from '../core/refusals';
import type { MasterView } from '../core/view';
import { LeaseTable } from './lease-table';

export class LeadershipLeases {
  private leadership: object | null = null;
  private table: LeaseTable | null = null;

  constructor(private readonly view: Pick<MasterView, 'phaseName' | 'leadership' | 'refusal' | 'situation'>) {}

  /** Returns the current lease table, or a refusal if this node does not lead. */
  current(): LeaseTable | Refused {
    this.follow();
    const now = performance.now();
    return this.table ?? this.view.refusal(now) ?? refused('recovering', 'Not ready yet.', this.view.situation(now));
  }

  /**
   * Replaces the table if the leadership has changed. Call it whenever a leadership may have opened or ended.
   */
  follow(): void {
    // `view.leadership` exists from the election on, but `phaseName` is `leader` only once it has opened.
    const leadership = this.view.phaseName === 'leader' ? this.view.leadership : null;
    if (leadership !== this.leadership) this.table = leadership === null ? null : new LeaseTable(performance.now());
    this.leadership = leadership;
  }
}
