/** Provides the function with which a view reads the consumers, and whether each is stalled. */
import { useMemo } from 'preact/hooks';
import type { ConsumerList, LogReader } from '#console/model/log-reader';
import { useConsole } from '../state/console-state';
import { type Consumer, ConsumerProgress } from './progress';

export interface Consumers extends ConsumerList {
  readonly consumers: readonly Consumer[];
}

/** @param only the name of the one consumer to return. By default, all are returned. */
export function useConsumers(only?: string): (reader: LogReader) => Promise<Consumers> {
  const { view } = useConsole();
  const progress = useMemo(() => new ConsumerProgress(), []);
  return async (reader) => {
    const { consumers, incomplete } = await reader.consumers();
    const wanted = consumers.filter(({ name }) => only === undefined || name === only);
    const nowMs = Date.now() + (view.peek()?.clockAheadMs ?? 0);
    return { consumers: await progress.of(wanted, reader, nowMs), incomplete };
  };
}
