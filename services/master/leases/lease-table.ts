/**
 * Keeps the leases of one leadership, in memory. A lease tells a standby consumer that another instance
 * lives. It is advisory: two holders may both believe that they have it, and fencing decides.
 *
 * A new master does not know its predecessor's leases. It refuses a `claim` of an unknown name until
 * any of those would have expired, so that a live holder can renew first.
 */

/** Holders renew every second, so a lease survives two lost renewals. */
export const LEASE_MS = 3_500;
/** About 3 MB. Each lease costs a request a second, which limits them sooner. */
export const LEASES_MAX = 10_000;

export const LEASE_MODES = ['claim', 'renew', 'take'] as const;

export interface LeaseKey {
  readonly name: string;
  readonly holder: string;
}

export interface LeaseRequest extends LeaseKey {
  readonly mode: (typeof LEASE_MODES)[number];
}

/** `full`: the name is new, and LEASES_MAX others are in use. */
export type LeaseVerdict = 'granted' | 'denied' | 'full';

interface Lease {
  readonly holder: string;
  readonly grantedAt: number;
  /**
   * A released lease stays in the table, as the proof that no holder is left over from the previous
   * leadership.
   */
  isReleased: boolean;
}

/** Times are milliseconds of a monotonic clock. */
export class LeaseTable {
  /** In the order of their grants, so the expired ones come first. */
  private readonly leases = new Map<string, Lease>();

  /** @param openedAt when the leadership began to serve requests */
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

  /** @returns false when this holder has no running lease of that name */
  release(now: number, { name, holder }: LeaseKey): boolean {
    this.sweep(now);
    const lease = this.leases.get(name);
    if (lease?.holder !== holder || lease.isReleased) return false;
    lease.isReleased = true;
    return true;
  }

  /** Whether the name has a holder; null while one from the previous leadership may not have renewed yet. */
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
