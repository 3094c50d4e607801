/**
 * Keeps a timeline (a `Biography`) for each of the newest entries: when the entry was received, published,
 * stored, confirmed by the broker, acked by each member, and committed.
 *
 * The history observes the steps of the master's machine, and records nothing per entry. Each stage is a
 * position in the log that advances over many entries at once, and only those advances are kept
 * (milestones.ts). A timeline is assembled when a client asks for it.
 *
 * The history starts empty with each leadership, so it knows nothing about entries that were received
 * earlier.
 */
import { type Append, isPublishOutcome, type MasterEffect, type MasterEvent } from '../core/events';
import type { MasterView } from '../core/view';
import { Milestones } from './milestones';

/**
 * The timeline of one entry. Each time is in whole milliseconds since the entry was received, and is null if
 * the entry has not reached that stage.
 */
export interface Biography {
  /** The `X-Request-Id` of the request that appended the entry, or null if it is unknown. */
  readonly requestId: string | null;
  /** The time at which the entry became durable on the master. */
  readonly storedMs: number | null;
  /** The time at which the entry was first handed to the broker. A log without members publishes nothing. */
  readonly publishedMs: number | null;
  /** The time at which the broker confirmed the entry's batch, or a later batch. */
  readonly confirmedMs: number | null;
  /** The members that hold the entry, in the order of their acks. */
  readonly acks: readonly { readonly node: string; readonly ms: number }[];
  readonly committedMs: number | null;
}

/** A step of the machine. */
interface Observed {
  /** The time of the step, in milliseconds of a monotonic clock. */
  readonly now: number;
  readonly event: MasterEvent;
  readonly out: readonly MasterEffect[];
}

type View = Pick<MasterView, 'leadership' | 'lastSeq' | 'head' | 'commit' | 'ackedBy'>;

/** The core pauses a large append with a `load` effect that names no records. */
function pausesLargeAppend(effect: MasterEffect): boolean {
  return effect.do === 'load' && effect.indexes.length === 0;
}

/** The advances of each stage during one leadership. */
class Positions {
  readonly received: Milestones;
  /** The `X-Request-Id` behind each advance of `received`, at the advance's slot in that ring buffer. */
  readonly requestIds: (string | null)[] = [];
  readonly stored: Milestones;
  readonly published: Milestones;
  readonly confirmed: Milestones;
  readonly committed: Milestones;
  readonly acked = new Map<string, Milestones>();
  /** The last seq of each batch that waits for the broker's confirm, by batch id. */
  readonly unconfirmed = new Map<number, number>();

  /** @param startSeq the seq of the log's last entry when the leadership began */
  constructor(
    readonly startSeq: number,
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

/** Keeps the timelines of the newest `capacity` entries. */
export class EntryHistory {
  private leadership: MasterView['leadership'] = null;
  private positions: Positions;
  /**
   * The latest large append that the core has paused. The core continues it with `loaded` events, which carry
   * no request id, so the id is kept here. The driver runs only one such append at a time.
   */
  private paused: Pick<Append, 'request' | 'requestId'> | null = null;

  constructor(private readonly capacity: number) {
    this.positions = new Positions(0, capacity);
  }

  /** Records a step of the machine. `view` shows the state after the step. */
  observe(step: Observed, view: View): void {
    if (view.leadership !== this.leadership) {
      this.leadership = view.leadership;
      this.positions = new Positions(view.lastSeq, this.capacity);
    }
    if (this.leadership === null) return;
    this.recordReceived(step, view.lastSeq);
    this.recordEvent(step, view);
    for (const effect of step.out) this.recordEffect(effect, step.now, view);
  }

  /**
   * Returns the timeline of an entry, or null if the entry is too old or was not received during this
   * leadership.
   */
  of(seq: number): Biography | null {
    const { received, requestIds, stored, published, confirmed, committed, acked, startSeq } = this.positions;
    const receivedAt = received.timeOf(seq);
    if (receivedAt === null || seq <= startSeq || seq <= received.last - this.capacity) return null;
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
    if (event.type === 'append' && out.some(pausesLargeAppend))
      this.paused = { request: event.request, requestId: event.requestId };
    const { received, requestIds, startSeq } = this.positions;
    if (lastSeq < received.last) received.forgetAfter(lastSeq);
    if (lastSeq === startSeq) return;
    // The slot is -1 if this step has added no entry.
    const slot = received.reach(lastSeq, now);
    if (slot >= 0) requestIds[slot] = this.requestIdOf(event);
  }

  private recordEvent({ now, event }: Observed, view: View): void {
    const { stored, confirmed, unconfirmed } = this.positions;
    if (event.type === 'stored') stored.reach(view.head, now);
    else if (event.type === 'wire') {
      const { message } = event;
      if (message.type === 'ack' || message.type === 'heartbeat')
        this.positions.ackedBy(message.node).reach(view.ackedBy(message.node), now);
    } else if (isPublishOutcome(event)) {
      const seq = unconfirmed.get(event.publish) ?? 0;
      unconfirmed.delete(event.publish);
      if (event.type === 'confirmed') confirmed.reach(seq, now);
    }
  }

  private recordEffect(effect: MasterEffect, now: number, view: View): void {
    const { published, committed, unconfirmed } = this.positions;
    // The core emits `visible` when the part of the log that readers see has changed, as by a new commit.
    if (effect.do === 'visible') committed.reach(view.commit, now);
    else if (effect.do === 'publish') {
      const { id, records } = effect.publish;
      const seq = records.at(-1)?.seq ?? 0;
      unconfirmed.set(id, seq);
      published.reach(seq, now);
    }
  }
}
