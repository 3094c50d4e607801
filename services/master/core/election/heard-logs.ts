/**
 * Remembers which log each node has recently reported to this master. The reports mainly decide three
 * questions: whether there is a log at all, which log this master may adopt, and from which node an
 * operator's force would continue. To *adopt* a log is to save its identity as this node's own.
 *
 * If only a minority of a log's voters is heard, the log may be a stray one, such as an old disk or a copy.
 * So a master that knows of no log, or only of an earlier branch, adopts a log once it has heard a majority
 * of the voters in that log's newest configuration. The settings or a force can also name the log.
 *
 * A force begins a *branch*, and extends the log's identity, say from `a` to `a/b`. A node *follows* the
 * branch once it has saved that identity, which it can learn from an announcement before it has any record of
 * the branch. If the forced master is lost at that moment, the branch has followers but no records.
 *
 * A parameter `own: Identity | null` is the identity of this master's log, or null if the master is blank.
 */
import { extendsLog, type Identity, isPrefixOf } from '#protocol/identity';
import { isAtLeastAsUpToDate, type LogEnd } from '#protocol/log/outline';
import type { Voter } from '#protocol/record';
import { isMajority, sameVoter } from '#protocol/voters';
import { endOf, type MessageOf, type Sender, type WireMessage } from '#protocol/wire/messages';

/** A node, its store and its log, as the node's messages report them. */
export interface HeardLog extends Voter {
  /** The log that the node belongs to, or null if the node is blank. */
  readonly log: Identity | null;
  /**
   * The end of the node's records. Only votes and joins report it, so `end.index` is 0 and `end.log` is null
   * until the node has sent one of them. `end.log` names an earlier branch than `log` if the node follows a
   * branch of which it has no record yet.
   */
  readonly end: LogEnd;
  /** The seq of the node's last entry, or 0 if it has none. */
  readonly lastSeq: number;
  /**
   * The voters of the node's newest configuration. Empty if it has none, or has not reported them in a vote.
   */
  readonly voters: readonly Voter[];
}

interface Heard {
  /** The time of the node's last message. */
  readonly at: number;
  /** The epoch that the node follows. */
  readonly epoch: number;
  readonly log: HeardLog;
}

/** A bound above the size of any cluster. Beyond it, the node that was heard longest ago is forgotten. */
const HEARD_MAX = 1_024;

/** The reports of the nodes that were heard recently. Times are in milliseconds. */
export class HeardLogs {
  private readonly heard = new Map<string, Heard>();

  /** @param keptMs the time after which a report that was not repeated is forgotten */
  constructor(private readonly keptMs: number) {}

  /** Records the report in a message, if the message has one. */
  record(now: number, message: WireMessage & { readonly node: string }): void {
    const known = this.heard.get(message.node);
    const log = heardIn(message, known?.log ?? null);
    if (log === null) return;
    this.heard.delete(message.node);
    this.heard.set(message.node, { at: now, epoch: message.epoch, log });
    for (const oldest of this.heard.keys()) {
      if (this.heard.size <= HEARD_MAX) break;
      this.heard.delete(oldest);
    }
  }

  /** Forgets all reports after the connection or the lock is lost. Nodes that are up will be heard again. */
  clear(): void {
    this.heard.clear();
  }

  /** Returns the reports that are not older than `keptMs`. */
  all(now: number): readonly HeardLog[] {
    return this.recent(now).map(({ log }) => log);
  }

  /**
   * Returns the highest reported epoch that supersedes this master's epoch `own`, or null if there is none. A
   * higher epoch of the same log supersedes it, and so does any epoch of a later branch.
   */
  epochAfter(now: number, own: Pick<Sender, 'epoch' | 'log'>): number | null {
    const supersedes = ({ epoch, log: { log: identity } }: Heard): boolean =>
      extendsLog(identity, own.log) || (identity === own.log && epoch > own.epoch);
    const later = this.recent(now).filter(supersedes);
    return later.length === 0 ? null : Math.max(...later.map(({ epoch }) => epoch));
  }

  /** Returns the nodes that hold or have followed another log than `own`. */
  holders(now: number, own: Identity | null): readonly HeardLog[] {
    return this.all(now).filter(({ log }) => log !== null && log !== own);
  }

  /**
   * Returns the longest identity that extends `own` and was heard from a majority of its voters. Returns null
   * if there is none, or if there are several that do not extend each other.
   */
  adoptable(now: number, own: Identity | null, self: Voter): Identity | null {
    const all = this.all(now);
    const adoptable = identitiesOf(all, own).filter((identity) => hasMajority(all, identity, self));
    return longestOf(adoptable);
  }

  /**
   * Returns the report of the most up-to-date log, which a force would fetch. If no node reports a record of
   * the branch `own` or of a later branch, the logs of earlier branches are compared instead. Returns null if
   * no node has reported such records, or if the choice is ambiguous.
   */
  best(now: number, own: Identity | null): HeardLog | null {
    const candidates = this.candidates(now, own);
    if (this.isAmbiguous(now, own)) return null;
    return candidates.reduce<HeardLog | null>(
      (best, each) => (best === null || !isAtLeastAsUpToDate(best.end, each.end) ? each : best),
      null,
    );
  }

  /**
   * Returns the identity that a force continues, or null if no node has a log.
   *
   * That is normally the identity of the records in the `best` log, say `a`. But some node may follow a
   * branch `a/b` that has no records. A force from `a` would begin `a/c`, which is foreign to that node. So
   * the result is the latest reported branch, `a/b`, and the force begins `a/b/c`. If the reported branches
   * are foreign to each other, the result remains `a`.
   */
  toForce(now: number, own: Identity | null): Identity | null {
    const held = this.best(now, own)?.end.log ?? own;
    return held === null ? null : (longestOf([held, ...identitiesOf(this.all(now), held)]) ?? held);
  }

  /** Returns whether this master could continue several logs or branches that do not extend each other. */
  isAmbiguous(now: number, own: Identity | null): boolean {
    const logs = this.candidates(now, own).flatMap(({ end }) => (end.log === null ? [] : [end.log]));
    return logs.length > 0 && longestOf(logs) === null;
  }

  private recent(now: number): readonly Heard[] {
    for (const [node, { at }] of [...this.heard]) if (now - at > this.keptMs) this.heard.delete(node);
    return [...this.heard.values()];
  }

  /**
   * Returns the logs that a force could continue: those with records of the branch `own` or of a later
   * branch. If there are none, it returns the logs of earlier branches.
   */
  private candidates(now: number, own: Identity | null): readonly HeardLog[] {
    const all = this.all(now).filter(({ end }) => end.log !== null);
    const holders = all.filter(({ end }) => isPrefixOf(own, end.log));
    return holders.length > 0 ? holders : all.filter(({ end }) => isPrefixOf(end.log, own));
  }
}

/** Returns what is known of the sender's log after this message, or null if the message tells nothing. */
function heardIn(message: WireMessage & { readonly node: string }, known: HeardLog | null): HeardLog | null {
  const { node, log } = message;
  if (message.type === 'vote' || message.type === 'join') {
    const { store, lastSeq } = message;
    return { node, store, log, end: endOf(message), lastSeq, voters: votersIn(message, known) };
  }
  const isSameStore = !('store' in message) || known?.store === message.store;
  if (known !== null && known.log === log && isSameStore) return known;
  if (message.type !== 'heartbeat' && message.type !== 'ack') return null;
  const { store, applied: lastSeq } = message;
  return { node, store, log, end: UNKNOWN_END, lastSeq, voters: [] };
}

const UNKNOWN_END: LogEnd = { index: 0, epoch: 0, reign: '', log: null };

function votersIn(message: MessageOf<'vote' | 'join'>, known: HeardLog | null): readonly Voter[] {
  if (message.type === 'vote') return message.voters;
  return known !== null && sameVoter(known, message) ? known.voters : [];
}

/** Returns the distinct reported identities that extend `own`. */
function identitiesOf(all: readonly HeardLog[], own: Identity | null): readonly Identity[] {
  const later = all.flatMap(({ log }) => (log !== null && extendsLog(log, own) ? [log] : []));
  return [...new Set(later)];
}

/**
 * Returns whether enough voters follow `identity` for this master to adopt it. That takes a majority of the
 * voters that the most up-to-date follower reports. A node counts only if it still runs with the store that
 * the configuration names. This master counts too if it is a voter.
 */
function hasMajority(all: readonly HeardLog[], identity: Identity, self: Voter): boolean {
  const holders = all.filter(({ log }) => log === identity);
  const [first, ...others] = holders.filter(({ voters }) => voters.length > 0);
  if (first === undefined) return false;
  const { voters, end } = others.reduce((best, each) => (isAtLeastAsUpToDate(best.end, each.end) ? best : each), first);
  const hasFollowed = (voter: Voter) => holders.some((holder) => sameVoter(holder, voter));
  // If even that follower has no record of the branch, `voters` is the configuration from before the force.
  // The branch is then not adopted while a majority of those voters has not followed it, because that
  // majority can still elect a master in the former log.
  //
  // For example, the voters are this master, s1 and s2. Only s2 has heard of a branch, and the forced master
  // is gone. This master and s2 would count as a majority, so this master would adopt the branch and pass it
  // to s1 with its vote request. All three would then follow a branch whose configuration none of them has,
  // and none could be elected.
  //
  // A single voter is exempt. If this master was the only voter, there is no other voter to draw away from
  // the former log, and one follower's report is enough.
  const formerLogCanContinue =
    end.log !== identity && voters.length > 1 && isMajority(voters, (voter) => !hasFollowed(voter));
  return !formerLogCanContinue && isMajority(voters, (voter) => sameVoter(voter, self) || hasFollowed(voter));
}

/** Returns the identity of which all others are prefixes, or null if there is none. */
function longestOf(identities: readonly Identity[]): Identity | null {
  const [first, ...others] = identities;
  if (first === undefined) return null;
  const longest = others.reduce((best, each) => (isPrefixOf(best, each) ? each : best), first);
  return identities.every((each) => isPrefixOf(each, longest)) ? longest : null;
}
