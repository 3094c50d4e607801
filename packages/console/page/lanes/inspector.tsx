/**
 * Tells what is known of the entry that is looked at: what the node holds of it, the entry itself,
 * and what happened to it since the master received it. It has one height, whatever it tells.
 */
import { useEffect, useState } from 'preact/hooks';
import { type Biography, Refusal } from '#console/model/source';
import type { ClusterView, NodeView } from '#console/model/view';
import { count, duration, moment } from '../format';
import { useConsole } from '../state/console-state';
import { type CellState, stateOf } from './cells';
import type { LaneState } from './lane-state';

interface InspectorProps {
  readonly nodes: readonly NodeView[];
  readonly view: ClusterView;
  readonly lanes: LaneState;
}

const WORDS: Readonly<Record<CellState, string>> = {
  committed: 'holds it, committed',
  held: 'holds it, not known to be committed',
  buffered: 'holds it out of order: entries before it are missing',
  fetching: 'does not hold it yet, and is catching up',
  missing: 'does not hold it',
  cut: 'held another entry here, which a new master truncated',
  other: 'holds an entry here that is not in this log',
};

const EMPTY = 'The log is empty. Entries are shown here as soon as one is appended.';
const HINT = 'Point at an entry, or use the arrow keys in the lanes, to see its history.';

export function Inspector({ nodes, view, lanes }: InspectorProps) {
  const cell = useConsole().cell.value;
  const node = nodes.find(({ id }) => id === cell?.node);
  if (cell === null || node === undefined) return <p class="inspector empty">{view.head === 0 ? EMPTY : HINT}</p>;
  const { seq } = cell;
  // Read, so that this is shown anew when the entry comes.
  lanes.fetched.value;
  const entry = lanes.known(node, seq);
  const state = stateOf(node, view.head, seq);
  return (
    <div class="inspector" aria-live="polite" aria-atomic="true">
      <p class="inspector-place">
        <b>#{count(seq)}</b> <bdi>{node.id}</bdi> {state === null ? 'has no entry here' : WORDS[state]}
        {entry !== undefined && (
          <span class="quiet">
            {' '}
            · epoch {count(entry.epoch)} · {moment(entry.ts)} · id <bdi class="inspector-id">{entry.id}</bdi>
          </span>
        )}
      </p>
      <History seq={seq} nodes={nodes.length} />
      <Message text={entry?.message ?? ''} />
    </div>
  );
}

/** A message that is longer has to be scrolled, also by keyboard. */
const SHORT = 100;

function Message({ text }: { readonly text: string }) {
  return (
    <p class="inspector-message" tabIndex={text.length > SHORT ? 0 : undefined}>
      <bdi>{text}</bdi>
    </p>
  );
}

function History({ seq, nodes }: { readonly seq: number; readonly nodes: number }) {
  const history = useHistory(seq, nodes);
  if (history === undefined) return <p class="history" />;
  if (history === null) return <p class="history quiet">Its history is no longer retained.</p>;
  if (typeof history === 'string') return <p class="history quiet">{history}</p>;
  return (
    <ol class="history" aria-label="Since the master received it">
      {stepsOf(history).map(({ name, ms }) => (
        <li key={name}>
          <bdi>{name}</bdi> <b>{duration(ms)}</b>
        </li>
      ))}
    </ol>
  );
}

function stepsOf({ storedMs, publishedMs, confirmedMs, acks, committedMs }: Biography) {
  const steps = [
    { name: 'stored', ms: storedMs },
    { name: 'published', ms: publishedMs },
    { name: 'confirmed', ms: confirmedMs },
    ...acks.map(({ node, ms }) => ({ name: node, ms })),
    { name: 'committed', ms: committedMs },
  ];
  return steps.flatMap(({ name, ms }) => (ms === null ? [] : [{ name, ms }])).sort((a, b) => a.ms - b.ms);
}

/** A pointer that only passes asks nothing: it has to rest for so long, in ms. */
const REST_MS = 120;
/** An entry that some node does not hold yet has more to tell later. */
const AGAIN_MS = 700;

/** Undefined: not known yet; null: not kept; a string: why it cannot be read. */
function useHistory(seq: number, nodes: number): Biography | string | null | undefined {
  const { source } = useConsole();
  const [found, setFound] = useState<{ readonly seq: number; readonly history: Biography | string | null }>();
  useEffect(() => {
    let isOver = false;
    let timer: ReturnType<typeof setTimeout>;
    const ask = async () => {
      const history = await source.history(seq).catch(reasonOf);
      if (isOver) return;
      setFound({ seq, history });
      const isWhole = history === null || typeof history === 'string' || isComplete(history, nodes);
      if (!isWhole) timer = setTimeout(() => void ask(), AGAIN_MS);
    };
    timer = setTimeout(() => void ask(), REST_MS);
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }, [source, seq, nodes]);
  return found?.seq === seq ? found.history : undefined;
}

function isComplete({ acks, committedMs }: Biography, nodes: number): boolean {
  return committedMs !== null && acks.length >= nodes - 1;
}

function reasonOf(error: unknown): string {
  if (error instanceof Refusal) return error.message;
  throw error;
}
