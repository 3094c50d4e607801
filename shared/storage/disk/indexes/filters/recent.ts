/** Keeps the most recently used arrays, up to a total size. */

/** The approximate memory of an item, apart from its key and its content. */
const ITEM_BYTES = 256;

export class Recent<Value extends ArrayBufferView> {
  /** The least recently used item comes first. */
  private readonly items = new Map<string, Value>();
  private bytes = 0;

  constructor(private readonly bytesMax: number) {}

  get(key: string): Value | undefined {
    const value = this.items.get(key);
    if (value !== undefined && this.items.delete(key)) this.items.set(key, value);
    return value;
  }

  set(key: string, value: Value): void {
    if (this.items.has(key)) return;
    this.items.set(key, value);
    this.bytes += sizeOf(key, value);
    for (const [oldest, each] of this.items) {
      if (this.bytes <= this.bytesMax) break;
      this.items.delete(oldest);
      this.bytes -= sizeOf(oldest, each);
    }
  }

  clear(): void {
    this.items.clear();
    this.bytes = 0;
  }
}

function sizeOf(key: string, { byteLength }: ArrayBufferView): number {
  return ITEM_BYTES + key.length + byteLength;
}
