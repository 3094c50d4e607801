/**
 * Provides `useRead`, the hook through which the Messages and Streams views read from a node. The hook keeps
 * the result current by repeating the read, with one read in flight at a time.
 *
 * The Messages view follows the log by rereading the newest page. Tailing the log would download every new
 * entry, whereas the cost of polling does not depend on the append rate.
 */
import { useEffect, useRef, useState } from 'preact/hooks';
import type { LogReader } from '#console/model/log-reader';
import { type ClusterSource, Refusal } from '#console/model/source';
import type { NodeView } from '#console/model/view';
import { useConsole } from '../state/console-state';
import { repeats } from './navigate';

/** The shortest pause between two checks of whether a read must be repeated. */
const REFRESH_MS = 300;
/** The pause before a failed read is retried, which is also the longest pause after a slow read. */
const RETRY_MS = 2_000;

interface Read<Value> {
  readonly node: NodeView;
  /**
   * The values that identify the data to read. A change discards the result at once and starts a new read. So
   * does a change of the log, the node or its epoch, and a truncation or an erasure at the node.
   */
  readonly subject: readonly unknown[];
  /** A change of this value repeats the read at the next check. The old result stays until it is replaced. */
  readonly revision?: string | number;
  /**
   * A change of this value aborts and restarts the read at once. The old result stays until it is replaced.
   */
  readonly start?: number | undefined;
  /** If true, the read is aborted and its partial result is kept. */
  readonly isCancelled?: boolean;
  /** Performs the read. It may pass partial results to `report` before it resolves. */
  readonly run: (reader: LogReader, report: (partial: Value) => void) => Promise<Value>;
}

interface Result<Value> {
  readonly value?: Value | undefined;
  readonly refusal?: Refusal;
}

export function readerOf(source: ClusterSource, node: NodeView, signal: AbortSignal): LogReader {
  if (source.reader === undefined) throw new Refusal('Only a live cluster can be browsed.');
  return source.reader(node.id, signal);
}

/**
 * Returns the latest value of the read, and the refusal if the last attempt failed. Both are absent until the
 * first result for the subject arrives. The read restarts if the user navigates to the current URL again.
 */
export function useRead<Value>(read: Read<Value>): Result<Value> {
  const { source, view } = useConsole();
  const { node, subject, start, isCancelled } = read;
  const key = JSON.stringify([view.value?.log, node.id, node.epoch, node.truncated, node.storage?.rewrites, subject]);
  const [result, setResult] = useState<Result<Value> & { readonly key: string }>();
  const latest = useRef(read);
  latest.current = read;
  useEffect(() => {
    if (isCancelled) return undefined;
    const stop = new AbortController();
    let timer: ReturnType<typeof setTimeout>;
    // This is the revision whose read has finished. Null means that a read is due, whatever the revision is.
    let finishedRevision: Read<Value>['revision'] | null = null;
    let value: Value | undefined;
    const report = (next: Value): void => {
      value = next;
      if (!stop.signal.aborted) setResult({ key, value });
    };
    const refresh = async (): Promise<void> => {
      const { node, revision, run } = latest.current;
      const startedMs = performance.now();
      try {
        if (finishedRevision !== revision) report(await run(readerOf(source, node, stop.signal), report));
        finishedRevision = revision;
      } catch (refusal) {
        if (stop.signal.aborted) return;
        if (!(refusal instanceof Refusal)) throw refusal;
        // A trimmed range does not come back, so only the other refusals are retried for the same revision.
        finishedRevision = refusal.kind === 'trimmed' ? revision : null;
        setResult({ key, value, refusal });
      }
      // Slow reads are repeated less often.
      const pauseMs =
        finishedRevision === null ? RETRY_MS : Math.min(RETRY_MS, REFRESH_MS + performance.now() - startedMs);
      if (!stop.signal.aborted) timer = setTimeout(() => void refresh(), pauseMs);
    };
    void refresh();
    return () => {
      stop.abort();
      clearTimeout(timer);
    };
  }, [source, key, start, isCancelled, repeats.value]);
  return result?.key === key ? result : {};
}
