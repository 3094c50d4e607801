/**
 * Reads streams as a node's HTTP adapter does, and compares each result with a scan of the node's whole log.
 * The scan includes dropped records, which the simulated disk keeps for the checkers. A wrong position of a
 * consumer violates rule C1 of README.md, and any other difference violates V3 (a stream read equals the
 * filtered log).
 *
 * In every function, `end` is the last seq that the read may see: the node's head or its commit.
 */
import type { LogRecord } from '#protocol/record';
import { type PageRequest, StreamLookup, type StreamSummary } from '#protocol/stream-lookup';
import type { SimProcess } from '../model/sim-process';
import { Violation } from './violation';

/** Returns the node's summary of a stream, and throws a `Violation` if the scan gives another result. */
export function readSummary(process: SimProcess, stream: string, end: number): StreamSummary {
  const first = process.shown.firstVisible;
  const summary = lookupOf(process).summary(stream, { first, end });
  const records = scanStream(process, stream, end);
  const { version = 0, seq = 0, position = null } = records.at(-1) ?? {};
  const firstVersion = records.find((record) => record.seq >= first)?.version ?? version + 1;
  const isRightExceptPosition =
    summary.version === version && summary.seq === seq && summary.firstVersion === firstVersion;
  if (isRightExceptPosition && summary.position === position) return summary;
  const expected = JSON.stringify({ version, seq, firstVersion, position });
  throw new Violation(
    isRightExceptPosition ? 'C1' : 'V3',
    `${process.node} reports ${JSON.stringify(summary)}, and its log has ${expected}`,
  );
}

export function checkPage(process: SimProcess, stream: string, request: PageRequest, end: number): void {
  const { from, limit, order } = request;
  const first = process.shown.firstVisible;
  const all = scanStream(process, stream, end).map(({ seq }) => seq);
  // A descending read that starts below the trim point is treated as starting just below it. The node cannot
  // look further back, so it answers `trimmed` if the stream has any trimmed entry.
  const highest = Math.max(from ?? end, first - 1);
  const matching =
    order === 'asc' ? all.filter((seq) => seq >= (from ?? 1)) : all.filter((seq) => seq <= highest).reverse();
  const seqs = matching.slice(0, limit ?? matching.length);
  const expected = seqs.some((seq) => seq < first) ? 'trimmed' : describePage(seqs, seqs.length < matching.length);
  const lookup = lookupOf(process);
  const page = lookup.select(stream, request, { first, end });
  const actual =
    page.kind === 'trimmed'
      ? 'trimmed'
      : describePage(
          lookup.seqs(stream, { from: page.from, to: page.to, limit: page.count, order }),
          page.next !== null,
        );
  if (actual !== expected)
    throw new Violation(
      'V3',
      `${process.node} answers ${JSON.stringify(request)} of ${stream} with ${actual}; due: ${expected}`,
    );
}

export function scanStream({ disk }: SimProcess, stream: string, end: number): LogRecord[] {
  return disk.durableRecords.filter((record) => record.stream === stream && record.seq <= end);
}

function describePage(seqs: readonly number[], hasNext: boolean): string {
  return `[${seqs}]${hasNext ? ' and a next page' : ''}`;
}

function lookupOf({ disk: { streams, base }, shown }: SimProcess): StreamLookup {
  return new StreamLookup(
    {
      baseIndex: base,
      streamAt: (stream, index) => streams.streamAt(stream, index),
      positionAt: (stream, index) => streams.positionAt(stream, index),
      streamPostings: (stream, scan) => streams.streamPostings(stream, scan),
    },
    shown.outline,
  );
}
