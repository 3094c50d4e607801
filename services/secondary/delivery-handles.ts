/**
 * Tracks the broker's unsettled deliveries for the driver. The state machine does no I/O, so it knows a
 * delivery only by a number, its *tag*. This class maps each tag to the handle that settles or requeues the
 * delivery.
 */
import type { DeliveryHandle } from '#node/consumer/queue-consumer';

export class DeliveryHandles {
  private readonly handles = new Map<number, DeliveryHandle>();
  private readonly requeues = new Set<NodeJS.Timeout>();
  private tags = 0;

  constructor(
    private readonly broker: {
      settle(handle: DeliveryHandle): void;
      requeue(handle: DeliveryHandle): void;
    },
  ) {}

  /** Registers a delivery, and returns its tag. */
  add(handle: DeliveryHandle): number {
    this.tags += 1;
    this.handles.set(this.tags, handle);
    return this.tags;
  }

  settle(tag: number): void {
    const handle = this.take(tag);
    if (handle !== undefined) this.broker.settle(handle);
  }

  requeue(tag: number, afterMs: number): void {
    const handle = this.take(tag);
    if (handle === undefined) return;
    const timer = setTimeout(() => {
      this.requeues.delete(timer);
      this.broker.requeue(handle);
    }, afterMs);
    this.requeues.add(timer);
  }

  /**
   * Forgets all tags, because their channel is closed or closing. The broker delivers those messages again.
   */
  clear(): void {
    this.handles.clear();
  }

  /** Cancels the pending requeues. The broker takes those deliveries back when the channel closes. */
  stop(): void {
    for (const timer of this.requeues) clearTimeout(timer);
    this.requeues.clear();
  }

  private take(tag: number): DeliveryHandle | undefined {
    const handle = this.handles.get(tag);
    this.handles.delete(tag);
    return handle;
  }
}
