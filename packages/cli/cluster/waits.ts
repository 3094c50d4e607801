/**
 * Tells the user what a command is waiting for, once the wait takes longer than usual.
 *
 * An append without a timeout waits indefinitely for its write concern, and an absent node may never return.
 * So the command fetches the master's report and prints a reason, such as the nodes that lack the entry.
 */

import { urlOf } from '#client/transport/address';
import type { MasterReport } from '#node/state/report';
import { nodeLabel } from '#protocol/node-label';
import type { Context } from '../command-line/command';
import { notifyOfWait } from '../io/output';
import { reportOf } from './report';

/**
 * The time after which a wait is explained. Most appends that wait for the broker or an election have ended
 * by then.
 */
const QUIET_MS = 2_000;

/** The entry that the command waits for. An append does not know the seq yet, and may not know the id. */
interface Wanted {
  readonly id?: string;
  readonly seq?: number;
}

/**
 * Derives the reason for a wait from the master's report, which is null if no master answers. Returns null if
 * the report shows no reason to wait.
 */
type ReasonOf = (master: MasterReport | null) => string | null;

const NO_MASTER = 'no master answers';
const DENIED = 'this token may not read the reason in /state; rlog status shows how the nodes are';
const AT_MAJORITY = 'the change commits once a majority of the nodes holds it, even if you interrupt this command';

/** Watches the waits of one command, and prints at most one explanation for all of them. */
export class Waits {
  private isTold = false;

  constructor(private readonly context: Context) {}

  /**
   * Awaits `wait`, which waits for a write concern. If that takes long, names the nodes that lack the entry.
   */
  explained<Result>(wait: Promise<Result>, wanted: Wanted = {}): Promise<Result> {
    return this.watched(wait, (master) => reasonIn(master, wanted));
  }

  /** Awaits a trim or a configuration change. If that takes long, says why the change has not committed. */
  changed<Result>(change: Promise<Result>): Promise<Result> {
    return this.watched(change, (master) => {
      if (master === null) return NO_MASTER;
      if (master.closed === null) return null;
      const { reason, detail } = master.closed;
      // `closed` says why the master refuses appends. If the reason is a missing quorum, the master may have
      // accepted the change already. For any other reason, it has not accepted the change.
      return reason === 'no-quorum' ? `${AT_MAJORITY}. ${detail}` : detail;
    });
  }

  /**
   * Awaits a request that the client retries for as long as the master refuses appends. If that takes long,
   * prints the reason for the refusals.
   */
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

  private async explain(reasonOf: ReasonOf, ended: AbortSignal): Promise<void> {
    if (this.isTold) return;
    // The flag is set early, so that concurrent waits do not fetch the report too. It is cleared again if
    // nothing is printed.
    this.isTold = true;
    const master = await masterReport(this.context);
    const reason = master === 'denied' ? DENIED : reasonOf(master);
    if (reason === null || ended.aborted) this.isTold = false;
    else notifyOfWait(this.context, reason);
  }
}

function reasonIn(master: MasterReport | null, { seq, id }: Wanted): string | null {
  if (master === null) return NO_MASTER;
  // Entries are acknowledged in order. If the wanted entry is unknown, the oldest waiting entry explains the
  // wait.
  const awaitedSeq = seq ?? (master.waiting.find((each) => each.id === id) ?? master.waiting[0])?.seq;
  if (awaitedSeq === undefined) return master.closed?.detail ?? null;
  const missing = master.members
    .filter(({ acked }) => acked === null || acked < awaitedSeq)
    .map((member) => `${nodeLabel(member.id)} (${member.status})`);
  return missing.length === 0 ? null : `entry ${awaitedSeq} is not known to be on ${missing.join(', ')}`;
}

/** Returns the master's report, `denied` if the token may not read it, or null if no master answers. */
async function masterReport({ urls, connect }: Context): Promise<MasterReport | 'denied' | null> {
  const report = await reportOf(connect(urls, 0));
  if (report === 'denied') return report;
  if (report?.role === 'master' && report.status !== 'standby') return report;
  const leader = report?.leader ?? null;
  const master =
    leader === null || urlOf(leader.httpUrl) === null ? null : await reportOf(connect([leader.httpUrl], 0));
  return master === 'denied' || master?.role === 'master' ? master : null;
}
