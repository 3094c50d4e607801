/**
 * Keeps the leases of one leadership, in memory. A lease tells a standby consumer that another instance is
 * alive. Leases are advisory: two instances may both believe that they hold one, and fencing then decides.
 *
 * A new master does not know its predecessor's leases. It therefore denies a `claim` of an unknown name until
 * all of those would have expired, so that a live holder can renew first.
 */

/** The duration of a lease. Holders renew every second, so a lease survives two lost renewals. */
export const LEASE_MS = 3_500;
/**
 * The capacity of the table, which then takes about 3 MB. In practice the load limits the number of leases
 * sooner, because each one costs a request per second.
 */
export const LEASES_MAX = 10_000;

/**
 * The ways to ask for a lease:
 *
 * - `take` displaces any other holder.
 * - `renew` is denied if another holder has the lease.
 * - `claim` is also denied while a new master cannot know yet whether there is such a holder.
 */
export const LEASE_MODES = ['claim', 'renew', 'take'] as const;

export interface LeaseKey {
  readonly name: string;
  readonly holder: string;
}

export interface LeaseRequest extends LeaseKey {
  readonly mode: (typeof LEASE_MODES)[number];
}

/** `full` means that the name is new, and the table already has `LEASES_MAX` leases. */
export type LeaseVerdict = 'granted' | 'denied' | 'full';

interface Lease {
  readonly holder: string;
  readonly grantedAt: number;
  /**
   * A released lease stays in the table until it expires. It proves that no holder is left over from the
   * previous leadership.
   */
  isReleased: boolean;
}

/** Times are milliseconds of a monotonic clock. */
export class LeaseTable {
  /** The leases by name. They are in the order in which they were granted, so the expired ones come first. */
  private readonly leases = new Map<string, Lease>();

  /** @param openedAt the time at which the leadership began to serve requests */
  constructor(private readonly openedAt: number) {}

  request(now: number, { name, holder, mode }: LeaseRequest): LeaseVerdict {
    this.sweep(now);
    const lease = this.leases.get(name);
    const isHeldByAnother = lease !== undefined && !lease.isReleased && lease.holder !== holder;
    if (mode !== 'take' && isHeldByAnother) return 'denied';
    if (mode === 'claim' && lease === undefined && now < this.openedAt + LEASE_MS) return 'denied';
    if (lease === undefined && this.leases.size >= LEASES_MAX) return 'full';
    this.leases.delete(name);
    this.leases.set(name, { holder, grantedAt: now, isReleased: false });
    return 'granted';
  }

  /** Releases a lease. Returns false if this holder has no current lease of that name. */
  release(now: number, { name, holder }: LeaseKey): boolean {
    this.sweep(now);
    const lease = this.leases.get(name);
    if (lease?.holder !== holder || lease.isReleased) return false;
    lease.isReleased = true;
    return true;
  }

  /**
   * Returns whether the name has a holder, or null while a holder from the previous leadership may still
   * renew.
   */
  isHeld(now: number, name: string): boolean | null {
    this.sweep(now);
    const lease = this.leases.get(name);
    if (lease !== undefined) return !lease.isReleased;
    return now < this.openedAt + LEASE_MS ? null : false;
  }

  private sweep(now: number): void {
    for (const [name, { grantedAt }] of this.leases) {
      if (now < grantedAt + LEASE_MS) return;
      this.leases.delete(name);
    }
  }
}
