/**
 * Decides whether an erasure has to cover the entries that the master's store has dropped. They cannot be
 * searched, but another member may still have them, and the id index has a hash of each. They are therefore
 * covered unless it is known that none matches, or an earlier erasure has covered them. Otherwise each
 * repetition of a command would start another chain of backups.
 */
import type { LogReader } from '#http/reading/log-reader';
import { partitionPoint } from '#protocol/partition-point';
import type { EraseControl } from '#protocol/record';
import { hasPrefixIn } from '#protocol/stream';
import type { EraseRequest } from './request';
import type { Range } from './tally';

/** Some dropped entries that may match: a range of seqs, within one stream or prefix if it names one. */
interface Unsearched {
  readonly range: Range;
  readonly stream?: string;
  readonly prefix?: string;
}

export interface Dropped {
  /** The last dropped seq of each of the request's streams that has a dropped entry. */
  readonly lastSeqs: ReadonlyMap<string, number>;
  /** The ranges in which a match may remain somewhere. */
  readonly ranges: readonly Range[];
}

/**
 * @param seqs the last dropped seq, and the last seq that may be erased
 * @param earlier yields the committed erase records
 */
export async function droppedOf(
  request: EraseRequest,
  seqs: { readonly dropped: number; readonly upTo: number },
  { reader, earlier }: { readonly reader: LogReader; readonly earlier: AsyncIterable<EraseControl> },
): Promise<Dropped> {
  const lastSeqs = new Map<string, number>();
  if (seqs.dropped === 0) return { lastSeqs, ranges: [] };
  for (const stream of request.streams) {
    const { seq } = await reader.lookUp(() => reader.streams.headAt(stream, seqs.dropped));
    if (seq > 0) lastSeqs.set(stream, seq);
  }
  let open = unsearchedOf(request, lastSeqs, Math.min(seqs.dropped, seqs.upTo));
  for await (const erasure of open.length === 0 ? [] : earlier) {
    open = open.filter((each) => !covers(erasure, each));
    if (open.length === 0) break;
  }
  return { lastSeqs, ranges: open.map(({ range }) => range) };
}

function unsearchedOf(request: EraseRequest, lastSeqs: Dropped['lastSeqs'], to: number): Unsearched[] {
  const { list, streams, prefixes } = request;
  if (to === 0) return [];
  if (list !== null) return list.filter(({ seq }) => seq <= to).map(({ seq }) => ({ range: [seq, seq] }));
  if (streams.length + prefixes.length === 0) return [{ range: [1, to] }];
  return [
    ...[...lastSeqs].map(([stream, seq]): Unsearched => ({ stream, range: [1, Math.min(seq, to)] })),
    ...prefixes.map((prefix): Unsearched => ({ prefix, range: [1, to] })),
  ];
}

function covers({ upTo, streams = [], prefixes = [], seqs = [] }: EraseControl, open: Unsearched): boolean {
  const [from, to] = open.range;
  if (upTo < to) return false;
  if (open.stream !== undefined && streams.includes(open.stream)) return true;
  if (hasPrefixIn(prefixes, open.stream ?? open.prefix)) return true;
  // The ranges ascend, because records.ts has written them.
  const range = seqs[partitionPoint(0, seqs.length, (at) => (seqs[at] as Range)[1] < to)];
  return range !== undefined && range[0] <= from && to <= range[1];
}
