/**
 * Builds a master's part of `GET /state`, which the console shows. While a client watches, a report is built
 * about ten times a second, and only its changes are sent. No report is built in the background.
 */
import { brokerTrouble } from '#node/state/broker-trouble';
import { type MasterReport, type ReportedMember, type ReportedWait, WAITS_REPORTED_MAX } from '#node/state/report';
import { StableWallClock } from '#node/state/stable-wall-clock';
import { entryOf } from '#protocol/record';
import type { LogStore } from '#storage/log-store';
import { tooLittleSpace } from '#storage/storage-fault';
import { exposure } from '../core/members/exposure';
import type { MasterView } from '../core/view';
import type { AppendMeter } from '../metrics/append-meter';
import type { MasterHealth, MemberHealth } from './health-schema';

/**
 * How long the text of an unchanged refusal is reused. The text says how long ago the missing nodes were
 * heard, so it would otherwise differ in every report.
 */
const REFUSAL_CACHE_MS = 1_000;

interface ReporterParts {
  readonly view: MasterView;
  /** Returns the URL of this node's HTTP API. */
  readonly httpUrl: () => string;
  readonly health: () => MasterHealth;
  /** @param now the time in milliseconds of the monotonic clock */
  readonly members: (now: number) => readonly MemberHealth[];
  readonly store: Pick<LogStore, 'read'>;
  readonly appends: Pick<AppendMeter, 'durations'>;
  /** Returns the monotonic time at which the request arrived, or null if it no longer waits. */
  readonly arrivedAt: (request: number) => number | null;
}

export class MasterReporter {
  private readonly clock = new StableWallClock();
  private readonly oldest: OldestEntry;
  /** The cached result of `whyClosed`, and the monotonic time at which it was computed. */
  private closed: { readonly at: number; readonly value: MasterReport['closed'] } = { at: 0, value: null };

  constructor(private readonly parts: ReporterParts) {
    this.oldest = new OldestEntry(parts.view, parts.store);
  }

  read(): Omit<MasterReport, 'setup' | 'storage' | 'defaultW' | 'retention'> {
    const { view, httpUrl, appends } = this.parts;
    const now = this.clock.now();
    const health = this.parts.health();
    const members = this.parts.members(now);
    const { firstVisible: first, head, commit, voters } = view;
    const acked = members.flatMap((member) => member.acked ?? []);
    const oldestAppendedAt = this.oldest.appendedAt();
    // `exposure` asks for the age of the oldest entry, but the two counts do not depend on it.
    const { masterOnly, belowMajority } = exposure({ first, head, commit, acked, voters: voters.length, oldestMs: 0 });
    return {
      atMs: this.clock.timeOf(now),
      role: 'master',
      httpUrl: httpUrl(),
      status: health.status,
      log: health.log,
      epoch: health.epoch,
      first,
      applied: head,
      commit,
      leader: this.leader(health),
      nodes: view.nodes,
      cut: view.lastTruncation,
      trouble: troubleOf(health),
      holdsLock: view.link.connected && !view.leaderStatus.isLockedOut && !view.leaderStatus.hasReleasedLock,
      voters,
      quorum: health.quorum,
      closed: this.whyClosed(now, health),
      exposure: { masterOnly, belowMajority, oldestMs: oldestAppendedAt },
      members: members.map((member) => this.memberOf(member, now)),
      foreign: health.foreign.map(({ id, log }) => ({ id, log })),
      waiting: this.waiting(),
      waitingCount: view.waiting,
      waitingEntries: view.leadership?.clients.entryCount ?? 0,
      answered: appends.durations.map(({ labels, value }) => {
        return { w: String(labels.w), within: [...value.cumulative, value.count] };
      }),
    };
  }

  private leader({ status, node, holder, holderUrl }: MasterHealth): MasterReport['leader'] {
    if (status === 'standby') return holder && holderUrl ? { node: holder, httpUrl: holderUrl } : null;
    return this.parts.view.leaderStatus.isLeading ? { node, httpUrl: this.parts.httpUrl() } : null;
  }

  /** Returns why appends are refused, or null if they are accepted. */
  private whyClosed(now: number, { storage, broker }: MasterHealth): MasterReport['closed'] {
    if (storage !== undefined)
      return { reason: 'storage', detail: tooLittleSpace('appends are refused', storage).message, missing: [] };
    const refusal = this.parts.view.refusal(now);
    // A master without a broker connection hears no node, although all may be up. They are not to blame.
    if (refusal !== null && broker.trouble !== undefined)
      return { reason: refusal.problem, detail: brokerTrouble(broker.trouble), missing: [] };
    const cached = this.closed;
    const missing = refusal?.missing.map(({ id }) => id) ?? [];
    const value = refusal === null ? null : { reason: refusal.problem, detail: refusal.detail, missing };
    const isSame = value?.reason === cached.value?.reason && `${missing}` === `${cached.value?.missing ?? []}`;
    if (isSame && now - cached.at < REFUSAL_CACHE_MS) return cached.value;
    this.closed = { at: now, value };
    return value;
  }

  private memberOf(member: MemberHealth, now: number): ReportedMember {
    const { id, status, acked, lastSeenMs, httpUrl, voter: isVoter, queue = null, differsAt = null } = member;
    const heardMs = lastSeenMs === null ? null : this.clock.timeOf(now - lastSeenMs);
    const depth = queue === null ? null : { messages: queue.messages, bytes: queue.bytes };
    return { id, status, acked, heardMs, httpUrl, isVoter, queue: depth, differsAt };
  }

  private waiting(): readonly ReportedWait[] {
    const { view, arrivedAt } = this.parts;
    return (view.leadership?.clients.longestWaiting(WAITS_REPORTED_MAX) ?? []).flatMap(({ request, ...wait }) => {
      const arrived = arrivedAt(request);
      return arrived === null ? [] : [{ ...wait, sinceMs: this.clock.timeOf(arrived) }];
    });
  }
}

/**
 * Reads the timestamp of the oldest uncommitted entry in the background. A report must not wait for the disk,
 * which may be the very thing that is stuck. It therefore shows the result of the last completed read.
 */
class OldestEntry {
  private seq = 0;
  private atMs: number | null = null;
  private isReading = false;

  constructor(
    private readonly view: Pick<MasterView, 'head' | 'commit' | 'outline'>,
    private readonly store: Pick<LogStore, 'read'>,
  ) {}

  /**
   * Returns the timestamp in milliseconds since 1970, or null if all entries are committed or no read has
   * completed.
   */
  appendedAt(): number | null {
    const { head, commit } = this.view;
    if (commit >= head) return null;
    if (this.seq !== commit + 1 && !this.isReading) this.startRead(commit + 1);
    return this.atMs;
  }

  private startRead(seq: number): void {
    const index = this.view.outline.indexOf(seq);
    if (index === null) return;
    this.isReading = true;
    this.store
      .read(index, { to: index, maxBytes: 1, maxRecords: 1 })
      .then(([record]) => {
        if (record !== undefined) this.atMs = Date.parse(entryOf(record.bytes).ts);
        this.seq = seq;
      })
      // `/health` reports an unreadable store. The next report tries the read again.
      .catch(() => undefined)
      .finally(() => {
        this.isReading = false;
      });
  }
}

/** Returns the most serious of the messages in `/health`, or null if there is none. */
function troubleOf({ broker, waitingFor, unsurvivable, warning }: MasterHealth): string | null {
  if (broker.trouble !== undefined) return brokerTrouble(broker.trouble);
  if (waitingFor !== undefined) return `Waiting for ${waitingFor}.`;
  return unsurvivable?.detail ?? warning ?? null;
}
