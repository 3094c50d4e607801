/**
 * Decides how a node recovers data that corruption has destroyed in its store, while it keeps its vote and
 * its later records ("Protocol-Aware Recovery for Consensus-Based Storage", FAST 2018). The repair runs
 * beside the core of either role. services/node/repairer.ts performs its effects, and the store verifies
 * whatever arrives.
 *
 * | Damage | Remedy |
 * | --- | --- |
 * | Committed records | They are fetched from any other node (repair-source.ts). |
 * | Trimmed records that the id and stream indexes cover | They are dropped. |
 * | The id and stream indexes of trimmed records | They are taken from another node's snapshot. |
 *
 * The repair works in *rounds*, which repeat without limit. A round normally begins by rereading the node's
 * own disk, because a read error may be temporary. Then it asks each other node for each missing piece (a
 * `Question`). A node that does not answer is skipped for the rest of the round.
 *
 * Each question is first sent as a *probe*, which is a fetch whose answer has no records. The real fetch
 * follows an answered probe, and only one fetch is under way at a time. A narrow link therefore carries the
 * records only once. services/secondary/core/entries/gap-repair.ts uses the same technique.
 */
import { BATCH_RECORDS_MAX } from '../limits';
import { othersOf } from '../nodes';
import type { LogRecord } from '../record';
import { endFields, type MessageOf, type Sender, type WireMessage } from '../wire/messages';
import type { DropEffect } from './drops';
import { answerRepair, type SourceFacts } from './repair-source';
import { lossOf } from './repair-truncation';
import type { FetchEffect } from './replica-log';

/** Consecutive committed records that a store cannot read. */
export interface Hole {
  /**
   * The last index that is kept if a force abandons the hole and truncates the log. It lies before the hole,
   * and never inside an atomic append.
   */
  readonly keptIndex: number;
  /** The index of the hole's first record that has not been fetched yet. */
  readonly next: number;
  /** The index of the hole's last record. */
  readonly last: number;
  /** Whether the store's id and stream indexes cover the hole's entries. */
  readonly isIndexed: boolean;
  /** The store has a complete copy, which an erasure has yet to write. */
  readonly isCopied?: boolean;
}

/** The data that a store has lost to corruption. */
export interface Damage {
  /** The holes, in ascending order of index. */
  readonly holes: readonly Hole[];
  /** The id or stream index has lost postings of dropped records, and other nodes may have them. */
  readonly lacksIndex: boolean;
}

export const NO_DAMAGE: Damage = { holes: [], lacksIndex: false };

/** The present state of the node. */
export interface RepairFacts extends Damage, SourceFacts {
  /** The epoch that the node follows, and the identity of its log. */
  readonly sender: Sender;
  /** The saved commit index. */
  readonly commit: number;
  /** The seq of the first entry that the node retains. */
  readonly first: number;
  /** A snapshot is arriving, or being installed. */
  readonly isTakingSnapshot: boolean;
}

export type RepairEffect =
  /** Send the fetch to `node`, by whichever route the role has. */
  | { readonly do: 'ask'; readonly node: string; readonly message: MessageOf<'fetch'> }
  /** Hand the records to the store, then tick. */
  | { readonly do: 'patch'; readonly records: readonly LogRecord[]; readonly prevChecksum: number | undefined }
  /**
   * Fetch the snapshot of this base from the queue `to`, and replace the store's indexes with those of the
   * snapshot.
   */
  | { readonly do: 'takeIndexes'; readonly to: string; readonly baseIndex: number }
  /** Set aside the records after `keptIndex`, because an operator's force has abandoned a hole. */
  | { readonly do: 'setAside'; readonly keptIndex: number }
  | DropEffect
  | FetchEffect;

/**
 * The minimum duration of a round. It doubles from `first` to `longest`. The cap is low, so that the node
 * recovers within seconds from a temporary read error.
 */
const ROUND_MS = { first: 500, longest: 5_000 };
/** The longest timeout of a question. Below this limit, the timeout equals the round's minimum duration. */
const WAIT_MS_MAX = 2_000;
/** The time for which the records of an unanswered fetch may still be on their way. */
const TRANSFER_MS = 30_000;
/**
 * After the order to abandon a record, the node keeps looking for a copy for this time. A single lost or late
 * answer then does not make it give the record up.
 */
const LAST_CALL_MS = 5_000;

/**
 * One thing to ask the other nodes for: the records of a hole from the index `from` on, or a snapshot with
 * intact id and stream indexes.
 */
interface Question {
  /**
   * The hole, or null for a question about the indexes. That question fetches no records, but only finds a
   * node with a snapshot and the base of that snapshot.
   */
  readonly hole: Hole | null;
  readonly from: number;
}

interface Asked extends Question {
  readonly node: string;
  readonly isProbe: boolean;
}

/** Runs the repair rounds of one node in one role. Times are milliseconds of the monotonic clock. */
export class Repair {
  /**
   * Set when a round begins. The owner clears the flag when it rereads the holes, normally before the next
   * tick.
   */
  isRereadDue = false;
  /**
   * The attempts of this round, as keys of three forms:
   *
   * - `NODE`: the node has left a question unanswered.
   * - `FROM NODE`: the node was asked the question that begins at the index FROM.
   * - `FROM NODE fetch`: the node was also sent the real fetch for that question.
   */
  private readonly tried = new Set<string>();
  private roundMs = ROUND_MS.first;
  /**
   * The time of the round's first tick, or null before it. The round is timed from there, because the reread
   * that precedes the tick can take seconds on a failing disk.
   */
  private roundAt: number | null = null;
  /** The question that awaits an answer. It becomes null when the question is answered or times out. */
  private asked: Asked | null = null;
  private askedAt = 0;
  /** The fetch whose records may be on their way, or `arrived` while they are being written, or null. */
  private transfer: (Asked & { readonly at: number }) | 'arrived' | null = null;
  /** No hole is abandoned before this time, because a copy may still arrive. */
  private copyExpectedUntil = 0;
  /** The highest index up to which the repair has requested a drop. */
  private droppedTo = 0;
  /**
   * The index of the record that an operator's force gives up unless the last rounds find a copy, or null.
   */
  private abandoned: number | null = null;

  /** Advances the round: times out the open question, and then asks the next one or ends the round. */
  tick(now: number, facts: RepairFacts): RepairEffect[] {
    const { holes, lacksIndex } = facts;
    this.roundAt ??= now;
    if (this.transfer === 'arrived') this.transfer = null;
    if (this.asked !== null && now < this.askedAt + this.waitMs) return [];
    if (this.asked !== null) this.tried.add(this.asked.node);
    if (this.awaitsRecords) this.expectCopy(now);
    this.asked = null;
    // Nothing is damaged. Each tick resets the repair, so that new damage starts with the shortest round.
    if (holes.length === 0 && !lacksIndex) {
      this.abandoned = null;
      this.transfer = null;
      return this.beginRound(ROUND_MS.first);
    }
    const trimmed = trimmedIndexOf(facts);
    const wanted = wantedHoles(facts);
    const hasUnwantedHole = wanted.length < holes.length;
    // A hole that needs no copy is removed by dropping the trimmed records, unless that would drop a wanted
    // hole too.
    if (trimmed > this.droppedTo && hasUnwantedHole && wanted.every(({ next }) => next > trimmed)) {
      this.droppedTo = trimmed;
      return [{ do: 'drop', index: trimmed, isExact: true, isUrgent: true }];
    }
    const peers = peersOf(facts).filter((node) => !this.tried.has(node));
    for (const question of questionsOf(facts)) {
      const node = peers.find((each) => !this.tried.has(`${question.from} ${each}`));
      if (node !== undefined) return this.ask(now, { ...question, node, isProbe: true }, facts);
    }
    return this.endRound(now, facts);
  }

  /** Postpones abandoning a hole for `ms`, because a copy may still arrive or could not be written yet. */
  expectCopy(now: number, ms = TRANSFER_MS): void {
    this.copyExpectedUntil = Math.max(this.copyExpectedUntil, now + ms);
  }

  /** Handles a message that may belong to a repair. Returns null if the message is for the core instead. */
  receive(now: number, message: WireMessage, replyTo: string | null, facts: RepairFacts): RepairEffect[] | null {
    const { asked } = this;
    if (message.type === 'fetch') return message.repair === undefined ? null : answerRepair(message, replyTo, facts);
    if (message.type === 'entries') return this.receiveRecords(now, message, replyTo, facts);
    if (message.log !== facts.sender.log) return null;
    // An operator's force gives up the record at `message.index`. A new round first looks for a copy once
    // more, and `endRound` sets the hole aside if none is found.
    if (message.type === 'abandon' && this.abandoned === null) {
      if (peersOf(facts).length > 0) this.expectCopy(now, LAST_CALL_MS);
      this.abandoned = message.index;
      if (!this.awaitsRecords) this.asked = null;
      return this.beginRound(this.roundMs);
    }
    // A node may refuse a fetch with `diverged` (the logs differ after `endIndex`) or with `trimmed` (it has
    // dropped the records up to `baseIndex`). The core gets such answers to its own fetches too, so the index
    // decides whether the message can be an answer to the open question. Such an answer must not reach the
    // core, which would take it for an answer about the end of its log.
    if (message.type === 'diverged' && asked !== null && message.endIndex < asked.from) return [];
    if (message.type !== 'trimmed' || asked === null || message.baseIndex < asked.from) return null;
    this.asked = null;
    if (!asked.isProbe) this.transfer = null;
    // The question about the indexes asks for the record at this node's base. The other node has dropped that
    // record too, so the snapshot of its own base covers all the lost postings.
    if (asked.hole === null) return takeIndexes(replyTo, message.baseIndex, facts);
    // The other node has dropped the wanted records, so its snapshot may replace the indexes instead. The
    // store indexes the records above the snapshot's base by reading its own log. It cannot read a trimmed
    // hole, so the base must cover all such holes. The other node can serve a snapshot above its own base, if
    // it knows that those records are trimmed.
    const lastTrimmedHole = facts.holes.findLast(({ last }) => last <= trimmedIndexOf(facts));
    const baseIndex = Math.max(message.baseIndex, lastTrimmedHole?.last ?? 0);
    return asked.hole.last <= baseIndex && !asked.hole.isIndexed ? takeIndexes(replyTo, baseIndex, facts) : [];
  }

  private receiveRecords(
    now: number,
    { prevIndex, prevChecksum, records, probed: probedNode }: MessageOf<'entries'>,
    replyTo: string | null,
    facts: RepairFacts,
  ): RepairEffect[] | null {
    const asked = this.asked?.from === prevIndex + 1 ? this.asked : null;
    // An answer to a question that has timed out is just as useful.
    const question = asked ?? questionsOf(facts).find(({ from }) => from === prevIndex + 1);
    if (question === undefined) return probedNode === undefined ? null : [];
    // `probedNode` is present only in the answer to a probe, and names the node that has answered. That node
    // gets the real fetch, at most once for each question in a round.
    if (probedNode !== undefined && question.hole !== null) {
      if (this.awaitsRecords || this.tried.has(`${question.from} ${probedNode} fetch`)) return [];
      return this.fetch(now, { ...question, node: probedNode, isProbe: false }, facts);
    }
    // If this node's log differs from the master's (`isSuspect`), its core also fetches checksums, to find
    // the first difference. Those answers are for the core.
    if (facts.isSuspect && prevChecksum !== undefined) return null;
    if (asked !== null) this.asked = null;
    // The other node still has the record at this node's base, so it is asked for a snapshot of that base.
    if (asked?.hole === null) return takeIndexes(replyTo, facts.baseIndex, facts);
    this.transfer = records.length > 0 ? 'arrived' : null;
    return records.length > 0 ? [{ do: 'patch', records, prevChecksum }] : [];
  }

  /**
   * Sends the real fetch to a node that has answered a probe, unless the records of an earlier fetch may
   * still arrive.
   */
  private fetch(now: number, asked: Asked, facts: RepairFacts): RepairEffect[] {
    const { transfer } = this;
    if (transfer === 'arrived') return [];
    if (transfer === null || now >= transfer.at + TRANSFER_MS) {
      this.transfer = { ...asked, at: now };
      return this.ask(now, asked, facts);
    }
    // If the earlier fetch went to the same node, its records would have arrived before this answer. So they
    // are lost, and the next node may be asked.
    if (transfer.node === asked.node) this.transfer = null;
    this.expectCopy(now);
    return [];
  }

  /** Whether the question that awaits an answer is a real fetch, and not a probe. */
  private get awaitsRecords(): boolean {
    return this.asked?.isProbe === false;
  }

  private get waitMs(): number {
    return Math.min(this.roundMs, WAIT_MS_MAX);
  }

  private beginRound(roundMs: number): RepairEffect[] {
    if (this.tried.size > 0) this.tried.clear();
    this.roundAt = null;
    this.roundMs = roundMs;
    this.isRereadDue = true;
    return [];
  }

  /**
   * Runs when no question is left. Sets aside an abandoned hole if that is due, or else begins the next round
   * once this one has lasted long enough.
   */
  private endRound(now: number, facts: RepairFacts): RepairEffect[] {
    const { abandoned } = this;
    if (facts.isTakingSnapshot) return [];
    if (abandoned !== null && now >= this.copyExpectedUntil) {
      this.abandoned = null;
      const hole = wantedHoles(facts).find(({ keptIndex, last }) => keptIndex < abandoned && abandoned <= last);
      if (hole !== undefined) return [{ do: 'setAside', keptIndex: hole.keptIndex }];
    }
    // While a force waits for a hole to be set aside, the minimum duration of a round is capped at
    // `WAIT_MS_MAX`.
    const roundMs = abandoned === null ? this.roundMs : this.waitMs;
    const endsAt = Math.max(this.askedAt + this.waitMs, (this.roundAt ?? now) + roundMs);
    return now < endsAt ? [] : this.beginRound(Math.min(2 * this.roundMs, ROUND_MS.longest));
  }

  private ask(now: number, asked: Asked, facts: RepairFacts): RepairEffect[] {
    this.asked = asked;
    this.askedAt = now;
    this.tried.add(`${asked.from} ${asked.node}`);
    if (!asked.isProbe) this.tried.add(`${asked.from} ${asked.node} fetch`);
    return [{ do: 'ask', node: asked.node, message: fetchOf(asked, facts) }];
  }
}

/**
 * Returns the holes that need a copy. A trimmed hole needs none, unless the indexes lack its entries:
 * dropping it then would let their ids and stream versions be used again.
 */
export function wantedHoles(facts: RepairFacts): readonly Hole[] {
  return facts.holes.filter(({ last, isIndexed }) => !isIndexed || last > trimmedIndexOf(facts));
}

/** Returns the index up to which the records are both trimmed and committed, or 0 if nothing is trimmed. */
function trimmedIndexOf({ outline, first, commit }: RepairFacts): number {
  return first === 1 ? 0 : Math.min((outline.indexOf(first) ?? Number.POSITIVE_INFINITY) - 1, commit);
}

/**
 * Returns the questions of a round, in ascending order. If a hole is partly trimmed, its retained end is a
 * separate question, because the other nodes may all have dropped its beginning.
 *
 * While a snapshot arrives, there is no question about the indexes or about a wholly trimmed hole. That
 * snapshot may supply the missing postings.
 */
function questionsOf(facts: RepairFacts): Question[] {
  const questions: Question[] =
    facts.lacksIndex && !facts.isTakingSnapshot ? [{ hole: null, from: facts.baseIndex }] : [];
  for (const hole of wantedHoles(facts).filter(({ isCopied }) => isCopied !== true)) {
    const trimmed = trimmedIndexOf(facts);
    if (hole.last > trimmed || !facts.isTakingSnapshot) questions.push({ hole, from: hole.next });
    if (hole.next <= trimmed && trimmed < hole.last) questions.push({ hole, from: trimmed + 1 });
  }
  return questions;
}

function peersOf({ outline, node }: RepairFacts): string[] {
  const { members } = outline.newestConfiguration();
  const all = members === null ? [] : [...members.voters.map((voter) => voter.node), ...othersOf(members, node)];
  return [...new Set(all)].filter((each) => each !== node);
}

/**
 * Builds the probe or fetch for a question. The other node sends records only if its log has the record that
 * `expects` identifies. That is the first wanted record and not the last, so that a node whose log ends
 * inside the hole can help too.
 */
function fetchOf({ hole, from, node, isProbe }: Asked, facts: RepairFacts): MessageOf<'fetch'> {
  const { outline, sender, baseIndex } = facts;
  const positionAt = (index: number) => ({ index, epoch: outline.epochAt(index) ?? 0, reign: outline.reignAt(index) });
  const previous = positionAt(from - 1);
  const first = positionAt(from);
  // `repair.node` selects the node that answers, whatever its store. The schema of `expects` requires one.
  const store = outline.newestConfiguration().members?.voters.find((voter) => voter.node === node)?.store ?? 'none';
  // The fetch stays within one epoch, because the other node's log may diverge from this one after that
  // epoch.
  const last = Math.min(hole?.last ?? from, outline.endOfEpoch(first.epoch).index);
  // The fetch also reports what this log would lose if it were truncated at the hole (`lossOf`). The master
  // needs that to plan a force.
  const keptIndex = Math.max(hole?.keptIndex ?? outline.lastIndex, baseIndex);
  // The store needs the running checksum to verify a copy that begins inside the hole.
  const needsChecksum = !isProbe && from !== hole?.next;
  return {
    type: 'fetch',
    ...sender,
    node: facts.node,
    from,
    lastEpoch: previous.epoch,
    lastReign: previous.reign,
    limit: Math.min(last - from + 1, BATCH_RECORDS_MAX),
    expects: { store, ...endFields({ ...first, log: outline.identity }, outline.seqAt(from)) },
    repair: { node, ...lossOf(facts.node, outline, keptIndex) },
    ...(isProbe && { probe: true }),
    ...(needsChecksum && { withChecksum: true }),
  };
}

/**
 * Requests another node's snapshot, in order to take its id and stream indexes. Does nothing if the
 * snapshot's base is above this node's commit index. The repair then tries again later, unless the core
 * installs the whole snapshot first.
 */
function takeIndexes(to: string | null, baseIndex: number, facts: RepairFacts): RepairEffect[] {
  if (to === null || baseIndex > facts.commit || facts.isTakingSnapshot) return [];
  return [{ do: 'takeIndexes', to, baseIndex }];
}
