/**
 * Decides how a node gets back what corruption has taken from its store, while it keeps its vote and its
 * later records ("Protocol-Aware Recovery for Consensus-Based Storage", FAST 2018). It runs beside the
 * core of either role, and the store verifies whatever arrives.
 *
 * | Damage | Remedy |
 * | --- | --- |
 * | Committed records | They are fetched from the other voters, one voter after the other. |
 * | Records that this node has trimmed | They are dropped. |
 * | Index entries of records that a voter has dropped, or this node has | The indexes come from that voter's snapshot. |
 * | Records that every voter lacks | The node waits for a trim. If it cannot work without them, it gives up. |
 *
 * The fetches are ordinary ones, so earlier releases answer them. Each `expects` one store that reaches
 * this node's commit index: no other node answers, and a voter that lags does not say `diverged`.
 */
import { BATCH_RECORDS_MAX } from '../limits';
import type { LogRecord, Voter } from '../record';
import { type MessageOf, type Sender, saidEnd, type WireMessage } from '../wire/messages';
import type { DropEffect } from './drops';
import type { OutlineView } from './outline';

/** Consecutive committed records that a store cannot read. */
export interface Hole {
  /** The first record that has not been fetched yet, and the last one. */
  readonly next: number;
  readonly last: number;
  /** The indexes have the ids and streams of its entries. */
  readonly isIndexed: boolean;
  /** Number of the complete copies that did not match the store's checksums. */
  readonly mismatches: number;
}

/** What a store lacks. */
export interface Damage {
  /** Ascending. */
  readonly holes: readonly Hole[];
  /** An index has lost entries of dropped records, and other voters may have them. */
  readonly lacksIndex: boolean;
}

export const NO_DAMAGE: Damage = { holes: [], lacksIndex: false };

/** The present state of the node. */
export interface RepairFacts extends Damage {
  readonly self: Voter;
  /** The epoch that it follows. */
  readonly sender: Sender;
  readonly outline: OutlineView;
  readonly baseIndex: number;
  /** The saved commit index. */
  readonly commit: number;
  /** Seq of the first entry that it retains. */
  readonly first: number;
  /** A snapshot is arriving, or being installed. */
  readonly isTakingSnapshot: boolean;
}

export type RepairEffect =
  /** Send the fetch so that this node gets it. */
  | { readonly do: 'ask'; readonly node: string; readonly message: MessageOf<'fetch'> }
  /** Hand the records to the store, then tick. */
  | { readonly do: 'patch'; readonly records: readonly LogRecord[] }
  /** Take the snapshot of this base, and replace the indexes by it. */
  | { readonly do: 'takeIndexes'; readonly to: string; readonly baseIndex: number }
  | DropEffect
  /** Keep the intact prefix, under a new store id. */
  | { readonly do: 'giveUp'; readonly why: string };

/** Time for an answer. It doubles whenever all voters were asked in vain. */
const WAIT_MS = { first: 500, longest: 4_000 };
/** A voter may be repairing the same records, so one refusal proves nothing. */
const ROUNDS_MAX = 5;

interface Question {
  /** Null: it asks for a voter's base, to take its indexes. */
  readonly hole: Hole | null;
  readonly from: number;
}

/** The repairs of one role. Times are milliseconds of the monotonic clock. */
export class Repair {
  /** Selects the voter, and then the hole. */
  private turn = 0;
  private turnsInVain = 0;
  private dueAt = 0;
  /** The last question, until it is answered. */
  private asked: Question | null = null;
  /** By a hole's last record: the voters in a row that have answered without it. */
  private readonly refusals = new Map<number, number>();
  private droppedTo = 0;

  tick(now: number, facts: RepairFacts): RepairEffect[] {
    const { holes, lacksIndex, outline, self } = facts;
    if (holes.length === 0) this.refusals.clear();
    if ((holes.length === 0 && !lacksIndex) || now < this.dueAt) return [];
    const peers = (outline.newestConfiguration().members?.voters ?? []).filter(({ node }) => node !== self.node);
    const trimmed = Math.min((outline.indexOf(facts.first) ?? Number.POSITIVE_INFINITY) - 1, facts.commit);
    const isTrimmed = ({ last, isIndexed }: Hole): boolean => facts.first > 1 && last <= trimmed && isIndexed;
    const hopeless = holes.find((hole) => !isTrimmed(hole) && this.isHopeless(hole, peers.length, trimmed));
    if (hopeless !== undefined) {
      this.dueAt = now + WAIT_MS.longest;
      return [{ do: 'giveUp', why: `record ${hopeless.next} is damaged, and no other voter has an intact copy` }];
    }
    const mayDrop = trimmed > this.droppedTo && holes.every((hole) => hole.next > trimmed || isTrimmed(hole));
    if (mayDrop && holes.some(isTrimmed)) {
      this.droppedTo = trimmed;
      return [{ do: 'drop', index: trimmed, isExact: true, isUrgent: true }];
    }
    const wanted: (Hole | null)[] = holes.filter((hole) => !isTrimmed(hole));
    if (lacksIndex && !facts.isTakingSnapshot) wanted.push(null);
    return peers.length === 0 || wanted.length === 0 ? [] : [this.ask(now, wanted, peers, facts)];
  }

  /** @returns null when the message is for the core */
  receive(message: WireMessage, replyTo: string | null, facts: RepairFacts): RepairEffect[] | null {
    const { asked } = this;
    if (message.type === 'entries') return this.receiveRecords(message, replyTo, facts);
    if (asked === null || message.log !== facts.sender.log) return null;
    // The core would take these two for answers about the end of its log.
    if (message.type === 'diverged' && message.endIndex < asked.from) return this.recordRefusal(asked);
    if (message.type !== 'trimmed' || message.baseIndex < asked.from) return null;
    const { hole } = asked;
    const { baseIndex } = message;
    if (hole !== null && baseIndex < hole.last) return this.recordRefusal(asked);
    this.asked = null;
    return hole?.isIndexed === true ? [] : takeIndexes(replyTo, baseIndex, facts);
  }

  private receiveRecords(
    batch: MessageOf<'entries'>,
    replyTo: string | null,
    facts: RepairFacts,
  ): RepairEffect[] | null {
    const { asked } = this;
    const { prevIndex, prevChecksum, records } = batch;
    if (prevChecksum !== undefined) return null;
    const isAnswer = asked?.from === prevIndex + 1;
    if (isAnswer && asked.hole === null) {
      this.asked = null;
      return takeIndexes(replyTo, facts.baseIndex, facts);
    }
    if (!facts.holes.some(({ next }) => next === prevIndex + 1)) return null;
    if (records.length === 0) return isAnswer ? this.recordRefusal(asked) : [];
    // A late answer is as good, and the voter that was asked last is asked again.
    [this.asked, this.turnsInVain, this.dueAt] = [null, 0, 0];
    return [{ do: 'patch', records }];
  }

  private ask(
    now: number,
    wanted: readonly (Hole | null)[],
    peers: readonly Voter[],
    facts: RepairFacts,
  ): RepairEffect {
    const { outline, commit, sender, self } = facts;
    // An unreachable voter is awaited.
    if (this.asked?.hole != null) this.refusals.delete(this.asked.hole.last);
    if (this.turnsInVain > 0) this.turn += 1;
    const { node, store } = peers[this.turn % peers.length] as Voter;
    const hole = wanted[Math.floor(this.turn / peers.length) % wanted.length] ?? null;
    const rounds = Math.floor(this.turnsInVain / (peers.length * wanted.length));
    this.dueAt = now + Math.min(WAIT_MS.first * 2 ** rounds, WAIT_MS.longest);
    this.turnsInVain += 1;
    const from = hole?.next ?? facts.baseIndex;
    this.asked = { hole, from };
    const positionAt = (index: number) => ({
      index,
      epoch: outline.epochAt(index) ?? 0,
      reign: outline.reignAt(index),
    });
    const { epoch: lastEpoch, reign: lastReign } = positionAt(from - 1);
    const expects = { store, ...saidEnd({ ...positionAt(commit), log: outline.identity }, outline.seqAt(commit)) };
    const limit = Math.min((hole?.last ?? from) - from + 1, BATCH_RECORDS_MAX);
    const range = { from, lastEpoch, lastReign, limit };
    return { do: 'ask', node, message: { type: 'fetch', ...sender, node: self.node, ...range, expects } };
  }

  private recordRefusal({ hole }: Question): RepairEffect[] {
    if (hole !== null) this.refusals.set(hole.last, (this.refusals.get(hole.last) ?? 0) + 1);
    this.asked = null;
    return [];
  }

  /** Only reads need a hole that is indexed, unless the log is to begin inside it. */
  private isHopeless({ next, last, isIndexed, mismatches }: Hole, peers: number, trimmed: number): boolean {
    if (peers === 0 || mismatches >= ROUNDS_MAX) return true;
    return (!isIndexed || next <= trimmed) && (this.refusals.get(last) ?? 0) >= ROUNDS_MAX * peers;
  }
}

/** A base above the commit index is for later, or for the core, which takes the whole snapshot. */
function takeIndexes(to: string | null, baseIndex: number, facts: RepairFacts): RepairEffect[] {
  return to === null || baseIndex > facts.commit || facts.isTakingSnapshot
    ? []
    : [{ do: 'takeIndexes', to, baseIndex }];
}
