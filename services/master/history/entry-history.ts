/**
 * Keeps the biographies of the newest entries: when each was received, stored, published, confirmed
 * by the broker, acked by each member, and committed.
 *
 * It watches the steps of the master's machine. Nothing is recorded for a single entry: each of
 * these positions moves over a group of entries at a time, and only its moves are kept
 * (milestones.ts). A biography is put together when a client asks for it.
 *
 * It belongs to one leadership. Of entries that another master received nothing is known here.
 */
import type { Append, MasterEffect, MasterEvent } from '../core/events';
import type { MasterView } from '../core/view';
import { Milestones } from './milestones';

/** The life of one entry. Durations are whole milliseconds since it was received; null: not yet. */
export interface Biography {
  /** X-Request-Id of the request that appended it; null: not known. */
  readonly requestId: string | null;
  /** It was durable on the master. */
  readonly storedMs: number | null;
  /** It was first handed to the broker. A log without members publishes nothing. */
  readonly publishedMs: number | null;
  /** The broker had it in every queue. */
  readonly confirmedMs: number | null;
  /** The members that hold it, in the order of their acks. */
  readonly acks: readonly { readonly node: string; readonly ms: number }[];
  readonly committedMs: number | null;
}

/** A step of the machine. */
interface Observed {
  /** Milliseconds of a monotonic clock. */
  readonly now: number;
  readonly event: MasterEvent;
  readonly out: readonly MasterEffect[];
}

type Shown = Pick<MasterView, 'leadership' | 'lastSeq' | 'head' | 'commit' | 'ackedBy'>;

/** The positions of one leadership. */
class Positions {
  readonly received: Milestones;
  /** X-Request-Id by slot of `received`. */
  readonly requestIds: (string | null)[] = [];
  readonly stored: Milestones;
  readonly published: Milestones;
  readonly confirmed: Milestones;
  readonly committed: Milestones;
  readonly acked = new Map<string, Milestones>();
  /** Last seq of each batch that the broker has not answered, by its number. */
  readonly underWay = new Map<number, number>();

  /** @param before seq of the last entry that was there when the leadership began */
  constructor(
    readonly before: number,
    private readonly capacity: number,
  ) {
    this.received = new Milestones(capacity);
    this.stored = new Milestones(capacity);
    this.published = new Milestones(capacity);
    this.confirmed = new Milestones(capacity);
    this.committed = new Milestones(capacity);
  }

  ackedBy(node: string): Milestones {
    const known = this.acked.get(node);
    if (known !== undefined) return known;
    const acked = new Milestones(this.capacity);
    this.acked.set(node, acked);
    return acked;
  }
}

/** The biographies of the newest `capacity` entries. */
export class EntryHistory {
  private leadership: MasterView['leadership'] = null;
  private positions: Positions;
  /** The newest append that the core continues in later steps. The driver lets one run at a time. */
  private paused: Pick<Append, 'request' | 'requestId'> | null = null;

  constructor(private readonly capacity: number) {
    this.positions = new Positions(0, capacity);
  }

  /** The machine has taken an event; `view` shows its state after it. */
  observe(step: Observed, view: Shown): void {
    if (view.leadership !== this.leadership) {
      this.leadership = view.leadership;
      this.positions = new Positions(view.lastSeq, this.capacity);
    }
    if (this.leadership === null) return;
    this.recordReceived(step, view.lastSeq);
    this.recordEvent(step, view);
    for (const effect of step.out) this.recordEffect(effect, step.now, view);
  }

  /** Returns null if the entry is older than those kept, or was not received during this leadership. */
  of(seq: number): Biography | null {
    const { received, requestIds, stored, published, confirmed, committed, acked, before } = this.positions;
    const receivedAt = received.timeOf(seq);
    if (receivedAt === null || seq <= before || seq <= received.last - this.capacity) return null;
    const since = (milestones: Milestones): number | null => {
      const at = milestones.timeOf(seq);
      return at === null ? null : Math.round(at - receivedAt);
    };
    const acks = [...acked].flatMap(([node, milestones]) => {
      const ms = since(milestones);
      return ms === null ? [] : [{ node, ms }];
    });
    return {
      requestId: requestIds[received.slotAt(seq)] ?? null,
      storedMs: since(stored),
      publishedMs: since(published),
      confirmedMs: since(confirmed),
      acks: acks.sort((a, b) => a.ms - b.ms),
      committedMs: since(committed),
    };
  }

  private requestIdOf(event: MasterEvent): string | null {
    if (event.type === 'append') return event.requestId ?? null;
    return event.type === 'loaded' && event.request === this.paused?.request ? (this.paused.requestId ?? null) : null;
  }

  private recordReceived({ now, event, out }: Observed, lastSeq: number): void {
    if (event.type === 'append' && out.some((effect) => effect.do === 'load' && effect.indexes.length === 0))
      this.paused = { request: event.request, requestId: event.requestId };
    const { received, requestIds, before } = this.positions;
    if (lastSeq < received.last) received.forgetAfter(lastSeq);
    if (lastSeq === before) return;
    const slot = received.reach(lastSeq, now);
    if (slot >= 0) requestIds[slot] = this.requestIdOf(event);
  }

  private recordEvent({ now, event }: Observed, view: Shown): void {
    const { stored, confirmed, underWay } = this.positions;
    if (event.type === 'stored') stored.reach(view.head, now);
    else if (event.type === 'wire') {
      const { message } = event;
      if (message.type === 'ack' || message.type === 'heartbeat')
        this.positions.ackedBy(message.node).reach(view.ackedBy(message.node), now);
    } else if (event.type === 'confirmed' || event.type === 'unconfirmed') {
      const seq = underWay.get(event.publish) ?? 0;
      underWay.delete(event.publish);
      if (event.type === 'confirmed') confirmed.reach(seq, now);
    }
  }

  private recordEffect(effect: MasterEffect, now: number, view: Shown): void {
    const { published, committed, underWay } = this.positions;
    if (effect.do === 'visible') committed.reach(view.commit, now);
    else if (effect.do === 'publish') {
      const { id, records } = effect.publish;
      const seq = records.at(-1)?.seq ?? 0;
      underWay.set(id, seq);
      published.reach(seq, now);
    }
  }
}
