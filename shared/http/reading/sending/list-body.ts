/**
 * Sends a list as a JSON array, in slices. If the client is slow, the unsent items are dropped, and listed
 * again a few at a time.
 */
import type { SlicedBody } from '#http/sliced-response';
import { SLICE_BYTES } from '../limits/chunks';
import type { Read } from '../limits/reads';

/** The approximate memory of an item. It excludes a consumer's input, which all lists share. */
const ITEM_BYTES = 256;
/** The number of items that are listed again at a time. Small ones fill about one slice. */
export const RELISTED_MAX = 512;

/**
 * Lists the first items after `last` again, given the number of items that were sent. The result is empty
 * only at the end of the list. Rejects if the log no longer shows the list, which breaks the response.
 */
export type Relist<Item> = (last: Item, sentCount: number) => Promise<readonly Item[]>;

/** Returns the body of a list: a buffer if it fits into one slice. The caller must not keep `items`. */
export function listBody<Item extends object>(
  items: readonly Item[],
  relist: Relist<Item>,
  read: Read,
): Buffer | SlicedBody {
  const { text, end } = sliceOf(items, 0);
  return end === items.length ? Buffer.from(`[${text}]`) : new ListBody(items, relist, read);
}

class ListBody<Item extends object> implements SlicedBody {
  private sentCount = 0;

  /** @param items the whole list, which is dropped when sending begins */
  constructor(
    private items: readonly Item[],
    private readonly relist: Relist<Item>,
    private readonly read: Read,
  ) {}

  async send(): Promise<void> {
    const count = this.items.length;
    let last = await this.sendNext();
    const wasSentAtOnce = this.sentCount === count;
    while (!wasSentAtOnce && last !== undefined) {
      await this.read.untilTaken();
      last = await this.sendNext(last);
    }
    this.read.outlet.write(']');
  }

  /**
   * Sends the items that follow `last`, for as long as the client is prompt. Resolves with the last item that
   * it has sent, if any.
   */
  private async sendNext(last?: Item): Promise<Item | undefined> {
    const items = last === undefined ? this.items : await this.relist(last, this.sentCount);
    this.items = [];
    const { outlet } = this.read;
    let at = 0;
    while (at < items.length && (at === 0 || (await outlet.isPrompt(items.length * ITEM_BYTES)))) {
      const { text, end } = sliceOf(items, at);
      outlet.write((this.sentCount === 0 ? '[' : ',') + text);
      this.sentCount += end - at;
      at = end;
    }
    return items[at - 1];
  }
}

/** Joins as many items from `from` on as fit into a slice with two brackets, and at least one. */
function sliceOf(items: readonly object[], from: number): { readonly text: string; readonly end: number } {
  const texts: string[] = [];
  let bytes = 1;
  for (let at = from; at < items.length; at += 1) {
    const text = JSON.stringify(items[at]);
    bytes += Buffer.byteLength(text) + 1;
    if (bytes > SLICE_BYTES && at > from) break;
    texts.push(text);
  }
  return { text: texts.join(), end: from + texts.length };
}
