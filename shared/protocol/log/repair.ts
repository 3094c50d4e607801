/**
 * Decides how a node gets back what corruption has taken from its store, while it keeps its vote and its
 * later records ("Protocol-Aware Recovery for Consensus-Based Storage", FAST 2018). It runs beside the
 * core of either role, and the store verifies whatever arrives.
 *
 * | Damage | Remedy |
 * | --- | --- |
 * | Committed records | They are fetched from any other node (repair-source.ts). |
 * | Trimmed records that the indexes cover | They are dropped. |
 * | Index entries of trimmed records | The indexes come from another node's snapshot. |
 *
 * A *round* rereads the node's own disk, and then puts each question to each node, until the node is silent.
 * Rounds repeat without limit. Each fetch follows an answered probe, and only one is under way, so that a
 * narrow link carries the records once (as in gap-repair.ts).
 */
import { BATCH_RECORDS_MAX } from '../limits';
import { othersOf } from '../nodes';
import type { LogRecord } from '../record';
import { type MessageOf, type Sender, saidEnd, type WireMessage } from '../wire/messages';
import type { DropEffect } from './drops';
import { answerRepair, type SourceFacts } from './repair-source';
import { lossOf } from './repair-truncation';
import type { FetchEffect } from './replica-log';

/** Consecutive committed records that a store cannot read. */
export interface Hole {
  /** End of the last whole unit before it. */
  readonly keptIndex: number;
  /** The first record that has not been fetched yet, and the last one. */
  readonly next: number;
  readonly last: number;
  /** The indexes have the ids and streams of its entries. */
  readonly isIndexed: boolean;
}

/** What a store lacks. */
export interface Damage {
  /** Ascending. */
  readonly holes: readonly Hole[];
  /** An index has lost entries of dropped records, and other nodes may have them. */
  readonly lacksIndex: boolean;
}

export const NO_DAMAGE: Damage = { holes: [], lacksIndex: false };

/** The present state of the node. */
export interface RepairFacts extends Damage, SourceFacts {
  /** The epoch that it follows. */
  readonly sender: Sender;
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
  | { readonly do: 'patch'; readonly records: readonly LogRecord[]; readonly prevChecksum: number | undefined }
  /** Take the snapshot of this base, and replace the indexes by it. */
  | { readonly do: 'takeIndexes'; readonly to: string; readonly baseIndex: number }
  /** Set aside the records after this one, as an operator has ordered. */
  | { readonly do: 'setAside'; readonly keptIndex: number }
  | DropEffect
  | FetchEffect;

/** The shortest time that a round takes. It doubles, but a read error that has passed ends within seconds. */
const ROUND_MS = { first: 500, longest: 5_000 };
/** An answer is awaited for the time of a round, up to this. */
const WAIT_MS_MAX = 2_000;
/** For so long, the records of an unanswered fetch may still be on their way. */
const TRANSFER_MS = 30_000;
/** After an operator's order the rounds continue for so long, which outlasts a lost or late answer. */
const LAST_CALL_MS = 5_000;

interface Question {
  /** Null: it asks for a node's base, to take its indexes. */
  readonly hole: Hole | null;
  readonly from: number;
}

interface Asked extends Question {
  readonly node: string;
  readonly isProbe: boolean;
}

/** The repairs of one role. Times are milliseconds of the monotonic clock. */
export class Repair {
  /** A round has begun. The owner clears this, and rereads the holes before the next tick. */
  isRereadDue = false;
  /** Of this round: the nodes that were silent, and each `from` with the node that was asked for it. */
  private readonly tried = new Set<string>();
  private roundMs = ROUND_MS.first;
  /** The round's first tick. It follows the reread, which a failing disk may take seconds for. */
  private roundAt: number | null = null;
  /** The last question, until it is answered or overdue. */
  private asked: Asked | null = null;
  private askedAt = 0;
  /** The fetch whose records may be on their way; `arrived`: they are being written. */
  private transfer: (Asked & { readonly at: number }) | 'arrived' | null = null;
  private transferEndsAt = 0;
  private droppedTo = 0;
  /** The record that an operator gives up, unless the last rounds find it. */
  private abandoned: number | null = null;

  tick(now: number, facts: RepairFacts): RepairEffect[] {
    const { holes, lacksIndex } = facts;
    this.roundAt ??= now;
    if (this.transfer === 'arrived') this.transfer = null;
    if (this.asked !== null && now < this.askedAt + this.waitMs) return [];
    if (this.asked !== null) this.tried.add(this.asked.node);
    if (this.asked?.isProbe === false) this.expectCopy(now);
    this.asked = null;
    if (holes.length === 0 && !lacksIndex) {
      this.abandoned = null;
      this.transfer = null;
      return this.beginRound(ROUND_MS.first);
    }
    const [trimmed, wanted] = [trimmedIndexOf(facts), wantedHoles(facts)];
    if (trimmed > this.droppedTo && wanted.length < holes.length && wanted.every(({ next }) => next > trimmed)) {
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

  /** A copy may still come, or could not be written yet: nothing is abandoned for so long. */
  expectCopy(now: number, ms = TRANSFER_MS): void {
    this.transferEndsAt = Math.max(this.transferEndsAt, now + ms);
  }

  /** @returns null when the message is for the core */
  receive(now: number, message: WireMessage, replyTo: string | null, facts: RepairFacts): RepairEffect[] | null {
    const { asked } = this;
    if (message.type === 'fetch') return message.repair === undefined ? null : answerRepair(message, replyTo, facts);
    if (message.type === 'entries') return this.receiveRecords(now, message, replyTo, facts);
    if (message.log !== facts.sender.log) return null;
    if (message.type === 'abandon' && this.abandoned === null) {
      if (peersOf(facts).length > 0) this.expectCopy(now, LAST_CALL_MS);
      [this.abandoned, this.asked] = [message.index, asked?.isProbe === false ? asked : null];
      return this.beginRound(this.roundMs);
    }
    // The core would take these two for answers about the end of its log.
    if (message.type === 'diverged' && asked !== null && message.endIndex < asked.from) return [];
    if (message.type !== 'trimmed' || asked === null || message.baseIndex < asked.from) return null;
    this.asked = null;
    if (!asked.isProbe) this.transfer = null;
    if (asked.hole === null) return takeIndexes(replyTo, message.baseIndex, facts);
    // The store indexes the records after the new base from its log, so that base lies behind every trimmed hole.
    const trimmed = facts.holes.findLast(({ last }) => last <= trimmedIndexOf(facts));
    const baseIndex = Math.max(message.baseIndex, trimmed?.last ?? 0);
    return asked.hole.last <= baseIndex && !asked.hole.isIndexed ? takeIndexes(replyTo, baseIndex, facts) : [];
  }

  private receiveRecords(
    now: number,
    { prevIndex, prevChecksum, records, probed }: MessageOf<'entries'>,
    replyTo: string | null,
    facts: RepairFacts,
  ): RepairEffect[] | null {
    const asked = this.asked?.from === prevIndex + 1 ? this.asked : null;
    // A late answer is as good.
    const question = asked ?? questionsOf(facts).find(({ from }) => from === prevIndex + 1);
    if (question === undefined) return probed === undefined ? null : [];
    if (probed !== undefined && question.hole !== null) {
      if (this.asked?.isProbe === false || this.tried.has(`${question.from} ${probed} fetch`)) return [];
      return this.fetch(now, { ...question, node: probed, isProbe: false }, facts);
    }
    if (facts.isSuspect && prevChecksum !== undefined) return null;
    if (asked !== null) this.asked = null;
    if (asked?.hole === null) return takeIndexes(replyTo, facts.baseIndex, facts);
    this.transfer = records.length > 0 ? 'arrived' : null;
    if (records.length > 0) return [{ do: 'patch', records, prevChecksum }];
    // Releases up to 0.5.0 do not mark their answer to a probe.
    return asked?.isProbe === true ? this.ask(now, { ...asked, isProbe: false }, facts) : [];
  }

  /** The node has answered a probe. */
  private fetch(now: number, asked: Asked, facts: RepairFacts): RepairEffect[] {
    const { transfer } = this;
    if (transfer === 'arrived') return [];
    if (transfer === null || now >= transfer.at + TRANSFER_MS) {
      this.transfer = { ...asked, at: now };
      return this.ask(now, asked, facts);
    }
    // Its records would have come before this answer, so they are lost, and it is the next node's turn.
    if (transfer.node === asked.node) this.transfer = null;
    this.expectCopy(now);
    return [];
  }

  private get waitMs(): number {
    return Math.min(this.roundMs, WAIT_MS_MAX);
  }

  private beginRound(roundMs: number): RepairEffect[] {
    if (this.tried.size > 0) this.tried.clear();
    [this.roundAt, this.roundMs] = [null, roundMs];
    this.isRereadDue = true;
    return [];
  }

  private endRound(now: number, facts: RepairFacts): RepairEffect[] {
    const { abandoned } = this;
    if (facts.isTakingSnapshot) return [];
    if (abandoned !== null && now >= this.transferEndsAt) {
      this.abandoned = null;
      const hole = wantedHoles(facts).find(({ keptIndex, last }) => keptIndex < abandoned && abandoned <= last);
      if (hole !== undefined) return [{ do: 'setAside', keptIndex: hole.keptIndex }];
    }
    const roundMs = abandoned === null ? this.roundMs : this.waitMs;
    const endsAt = Math.max(this.askedAt + this.waitMs, (this.roundAt ?? now) + roundMs);
    return now < endsAt ? [] : this.beginRound(Math.min(2 * this.roundMs, ROUND_MS.longest));
  }

  private ask(now: number, asked: Asked, facts: RepairFacts): RepairEffect[] {
    [this.asked, this.askedAt] = [asked, now];
    this.tried.add(`${asked.from} ${asked.node}`);
    if (!asked.isProbe) this.tried.add(`${asked.from} ${asked.node} fetch`);
    return [{ do: 'ask', node: asked.node, message: fetchOf(asked, facts) }];
  }
}

/** The holes that a trim has not ended. Dropping one without its index entries would free its ids and versions. */
export function wantedHoles(facts: RepairFacts): readonly Hole[] {
  return facts.holes.filter(({ last, isIndexed }) => !isIndexed || last > trimmedIndexOf(facts));
}

function trimmedIndexOf({ outline, first, commit }: RepairFacts): number {
  return first === 1 ? 0 : Math.min((outline.indexOf(first) ?? Number.POSITIVE_INFINITY) - 1, commit);
}

/** Ascending. The retained end of a hole is a question of its own, because no node may have its beginning. */
function questionsOf(facts: RepairFacts): Question[] {
  const questions: Question[] =
    facts.lacksIndex && !facts.isTakingSnapshot ? [{ hole: null, from: facts.baseIndex }] : [];
  for (const hole of wantedHoles(facts)) {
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

/** It expects only the first record that it asks for, so that a node whose log ends inside the hole helps too. */
function fetchOf({ hole, from, node, isProbe }: Asked, facts: RepairFacts): MessageOf<'fetch'> {
  const { outline, sender, baseIndex } = facts;
  const positionAt = (index: number) => ({ index, epoch: outline.epochAt(index) ?? 0, reign: outline.reignAt(index) });
  const [previous, first] = [positionAt(from - 1), positionAt(from)];
  const store = outline.newestConfiguration().members?.voters.find((voter) => voter.node === node)?.store ?? 'none';
  const last = Math.min(hole?.last ?? from, outline.endOfEpoch(first.epoch).index);
  const keptIndex = Math.max(hole?.keptIndex ?? outline.lastIndex, baseIndex);
  return {
    type: 'fetch',
    ...sender,
    node: facts.node,
    ...{ from, lastEpoch: previous.epoch, lastReign: previous.reign },
    limit: Math.min(last - from + 1, BATCH_RECORDS_MAX),
    expects: { store, ...saidEnd({ ...first, log: outline.identity }, outline.seqAt(from)) },
    repair: { node, ...lossOf(facts.node, outline, keptIndex) },
    ...(isProbe ? { probe: true } : from !== hole?.next && { withChecksum: true }),
  };
}

/** A base above the commit index is for later, or for the core, which takes the whole snapshot. */
function takeIndexes(to: string | null, baseIndex: number, facts: RepairFacts): RepairEffect[] {
  return to === null || baseIndex > facts.commit || facts.isTakingSnapshot
    ? []
    : [{ do: 'takeIndexes', to, baseIndex }];
}
