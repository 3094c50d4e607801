/**
 * Tells a person what an append or `rlog await` waits for, once it takes longer than usual. Without a
 * time limit a write concern is waited for as long as it takes, and a node that is away may stay away.
 */

import { urlOf } from '#client/transport/address';
import type { MasterReport } from '#node/state/report';
import { nodeLabel } from '#protocol/node-label';
import type { Context } from './command';
import { reportOf } from './report';

/** An append that waits for a broker or an election has mostly ended by then. */
const QUIET_MS = 2_000;

/** The entry that is waited for: an append knows its id at most. */
interface Wanted {
  readonly id?: string;
  readonly seq?: number;
}

/** Null: nothing is waited for any more. The report is null where no master answers. */
type ReasonOf = (master: MasterReport | null) => string | null;

const NO_MASTER = 'no master answers';
const DENIED = 'this token may not read the reason in /state; rlog status shows how the nodes are';
const AT_MAJORITY = 'the change commits once a majority of the nodes holds it, even if you interrupt this command';

export class Waits {
  private isTold = false;

  constructor(private readonly context: Context) {}

  /** Settles as `wait` does. Of several waits, the first one that lasts is explained. */
  explained<Result>(wait: Promise<Result>, wanted: Wanted = {}): Promise<Result> {
    return this.watched(wait, (master) => reasonIn(master, wanted));
  }

  /** Settles as `change` does, which is a trim or a configuration change. */
  changed<Result>(change: Promise<Result>): Promise<Result> {
    return this.watched(change, (master) => {
      if (master === null) return NO_MASTER;
      if (master.closed === null) return null;
      const { reason, detail } = master.closed;
      // A master that is closed for another reason has not taken the change.
      return reason === 'no-quorum' ? `${AT_MAJORITY}. ${detail}` : detail;
    });
  }

  /** Settles as `request` does, which the master refuses and the client retries while appends are refused. */
  retried<Result>(request: Promise<Result>): Promise<Result> {
    return this.watched(request, (master) => (master === null ? NO_MASTER : (master.closed?.detail ?? null)));
  }

  private async watched<Result>(wait: Promise<Result>, reasonOf: ReasonOf): Promise<Result> {
    const end = new AbortController();
    const timer = setTimeout(() => void this.explain(reasonOf, end.signal), QUIET_MS);
    try {
      return await wait;
    } finally {
      clearTimeout(timer);
      end.abort();
    }
  }

  private async explain(reasonOf: ReasonOf, over: AbortSignal): Promise<void> {
    if (this.isTold) return;
    this.isTold = true;
    const master = await masterReport(this.context);
    const reason = master === 'denied' ? DENIED : reasonOf(master);
    if (reason === null || over.aborted) this.isTold = false;
    else this.tell(reason);
  }

  private tell(waiting: string): void {
    const { host, output } = this.context;
    host.complain(output.isJson ? JSON.stringify({ waiting }) : `rlog: still waiting: ${waiting}`);
  }
}

function reasonIn(master: MasterReport | null, { seq, id }: Wanted): string | null {
  if (master === null) return NO_MASTER;
  // The entries get their acks in order: the oldest one that waits explains the others.
  const entry = seq ?? (master.waiting.find((each) => each.id === id) ?? master.waiting[0])?.seq;
  if (entry === undefined) return master.closed?.detail ?? null;
  const missing = master.members
    .filter(({ acked }) => acked === null || acked < entry)
    .map((member) => `${nodeLabel(member.id)} (${member.status})`);
  return missing.length === 0 ? null : `entry ${entry} is not known to be on ${missing.join(', ')}`;
}

/** Null: none answers. */
async function masterReport({ urls, connect }: Context): Promise<MasterReport | 'denied' | null> {
  const report = await reportOf(connect(urls, 0));
  if (report === 'denied') return report;
  if (report?.role === 'master' && report.status !== 'standby') return report;
  const leader = report?.leader ?? null;
  const master =
    leader === null || urlOf(leader.httpUrl) === null ? null : await reportOf(connect([leader.httpUrl], 0));
  return master === 'denied' || master?.role === 'master' ? master : null;
}
