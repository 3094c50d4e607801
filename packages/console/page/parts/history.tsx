/** Shows an entry's replication timeline, as the master recorded it. */
import { useEffect, useState } from 'preact/hooks';
import { type Biography, Refusal } from '#console/model/source';
import { duration } from '../format';
import { useConsole } from '../state/console-state';

export function History({ seq, nodes }: { readonly seq: number; readonly nodes: number }) {
  const history = useHistory(seq, nodes);
  if (history === undefined) return <p class="history" />;
  if (history === null) return <p class="history quiet">Its history is no longer retained.</p>;
  if (typeof history === 'string') return <p class="history quiet">{history}</p>;
  const steps = stepsOf(history);
  const totalMs = steps.at(-1)?.ms || 1;
  return (
    <ol class="history" aria-label="Since the master received it">
      {steps.map(({ name, ms }) => (
        <li key={name} style={{ '--elapsed': `${(100 * ms) / totalMs}%` }}>
          <bdi>{name}</bdi> <b>{duration(ms)}</b>
        </li>
      ))}
    </ol>
  );
}

function stepsOf({ storedMs, publishedMs, confirmedMs, acks, committedMs }: Biography) {
  const steps = [
    { name: 'published', ms: publishedMs },
    { name: 'stored', ms: storedMs },
    { name: 'confirmed', ms: confirmedMs },
    ...acks.map(({ node, ms }) => ({ name: node, ms })),
    { name: 'committed', ms: committedMs },
  ];
  return steps.flatMap(({ name, ms }) => (ms === null ? [] : [{ name, ms }])).sort((a, b) => a.ms - b.ms);
}

/** The delay before the first request, so that a pointer that only passes over an entry causes no request. */
const HOVER_DELAY_MS = 120;
/** The pause before the history is fetched again, while the entry is uncommitted or lacks a node's ack. */
const POLL_MS = 700;

/**
 * Fetches an entry's history (a `Biography`) until it is complete. Returns undefined before the first answer,
 * null if the master has no record of the entry's history, and the reason as a string if it cannot be read.
 */
function useHistory(seq: number, nodeCount: number): Biography | string | null | undefined {
  const { source, view } = useConsole();
  // Only the master has histories, so another master, or none, gives another answer.
  const master = `${view.value?.master} ${view.value?.epoch}`;
  const [found, setFound] = useState<{ readonly seq: number; readonly history: Biography | string | null }>();
  useEffect(() => {
    let isCancelled = false;
    let timer: ReturnType<typeof setTimeout>;
    const ask = async () => {
      const history = await source.history(seq).catch(reasonOf);
      if (isCancelled) return;
      setFound({ seq, history });
      const isFinal = history === null || typeof history === 'string' || isComplete(history, nodeCount);
      if (!isFinal) timer = setTimeout(() => void ask(), POLL_MS);
    };
    timer = setTimeout(() => void ask(), HOVER_DELAY_MS);
    return () => {
      isCancelled = true;
      clearTimeout(timer);
    };
  }, [source, seq, nodeCount, master]);
  return found?.seq === seq ? found.history : undefined;
}

function isComplete({ acks, committedMs }: Biography, nodeCount: number): boolean {
  // The master is counted in `nodeCount`, but sends no ack.
  return committedMs !== null && acks.length >= nodeCount - 1;
}

function reasonOf(error: unknown): string {
  if (error instanceof Refusal) return error.message;
  throw error;
}
