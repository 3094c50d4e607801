/** A `LogReader` for tests of the console, which filters a source's entries. */
import { matchesByReading } from '#console/model/local-filter';
import {
  type Entry,
  type EntryFilter,
  type LogReader,
  type ReadQuery,
  readOne,
  type StreamInfo,
} from '#console/model/log-reader';
import { type ClusterSource, Refusal } from '#console/model/source';
import type { NodeView } from '#console/model/view';

const CHUNK = 256;

export class UnindexedReader implements Omit<LogReader, 'streams' | 'consumers'> {
  lastInput: number | undefined;

  constructor(
    private readonly source: Pick<ClusterSource, 'entries'>,
    private readonly node: NodeView,
    private readonly signal: AbortSignal,
  ) {}

  async *read(query: ReadQuery): AsyncIterable<Entry> {
    const { id, stream } = query;
    let left = query.limit;
    for await (const entry of this.range(query)) {
      if ((id !== undefined && entry.id !== id) || (stream !== undefined && entry.stream !== stream)) continue;
      yield entry;
      left -= 1;
      if (left === 0) return;
    }
  }

  matches(query: ReadQuery, filter: EntryFilter) {
    return matchesByReading(this, query, filter);
  }

  async stream(stream: string): Promise<StreamInfo> {
    const last = await readOne(this, { stream, committed: true, order: 'desc' });
    const firstVersion = (await readOne(this, { stream }))?.version ?? 1;
    return { version: last?.version ?? 0, seq: last?.seq ?? 0, firstVersion, position: last?.position ?? null };
  }

  private async *range({ from, order, committed }: ReadQuery): AsyncIterable<Entry> {
    const { id, first, commit, applied } = this.node;
    if (from !== undefined && from < first) throw Refusal.trimmed(first, this.lastInput);
    const end = committed ? commit : applied;
    const [low, high] = order === 'desc' ? [first, Math.min(from ?? end, end)] : [from ?? first, end];
    for (let done = 0; done <= high - low; done += CHUNK) {
      this.signal.throwIfAborted();
      const size = Math.min(CHUNK, high - low + 1 - done);
      if (order === 'desc') yield* (await this.source.entries(id, high - done - size + 1, size)).toReversed();
      else yield* await this.source.entries(id, low + done, size);
    }
  }
}
