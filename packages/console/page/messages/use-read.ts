/**
 * Keeps the result of a read current, with one read in flight at a time. Following repeats the read
 * of the newest page, so its cost does not depend on the append rate as a tail's would.
 */
import { useEffect, useRef, useState } from 'preact/hooks';
import type { LogReader } from '#console/model/log-reader';
import { type ClusterSource, Refusal } from '#console/model/source';
import type { NodeView } from '#console/model/view';
import { useConsole } from '../state/console-state';

const REFRESH_MS = 300;
const RETRY_MS = 2_000;

interface Read<Value> {
  readonly node: NodeView;
  /** What is read. A change discards the result at once, as does a failover. */
  readonly subject: readonly unknown[];
  /** A change repeats the read, and the result stays until it is replaced. */
  readonly revision?: string | number;
  /** Like `revision`, but a change restarts the read immediately. */
  readonly start?: number | undefined;
  /** Cancels the read and keeps its partial result. */
  readonly isCancelled?: boolean;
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

export function useRead<Value>(read: Read<Value>): Result<Value> {
  const { source, view } = useConsole();
  const { node, subject, start, isCancelled } = read;
  const key = JSON.stringify([view.value?.log, node.id, node.epoch, node.truncated, subject]);
  const [result, setResult] = useState<Result<Value> & { readonly key: string }>();
  const latest = useRef(read);
  latest.current = read;
  useEffect(() => {
    if (isCancelled) return undefined;
    const stop = new AbortController();
    let timer: ReturnType<typeof setTimeout>;
    let answered: Read<Value>['revision'] | null = null;
    let value: Value | undefined;
    const report = (next: Value): void => {
      value = next;
      if (!stop.signal.aborted) setResult({ key, value });
    };
    const refresh = async (): Promise<void> => {
      const { node, revision, run } = latest.current;
      const startedMs = performance.now();
      try {
        if (answered !== revision) report(await run(readerOf(source, node, stop.signal), report));
        answered = revision;
      } catch (refusal) {
        if (stop.signal.aborted) return;
        if (!(refusal instanceof Refusal)) throw refusal;
        answered = refusal.kind === 'trimmed' ? revision : null;
        setResult({ key, value, refusal });
      }
      // Slow reads are repeated less often.
      const pauseMs = answered === null ? RETRY_MS : Math.min(RETRY_MS, REFRESH_MS + performance.now() - startedMs);
      if (!stop.signal.aborted) timer = setTimeout(() => void refresh(), pauseMs);
    };
    void refresh();
    return () => {
      stop.abort();
      clearTimeout(timer);
    };
  }, [source, key, start, isCancelled]);
  return result?.key === key ? result : {};
}
