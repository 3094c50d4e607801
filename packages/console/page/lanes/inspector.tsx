/**
 * Shows the details of the selected cell below the lanes: its state on the node, the entry itself, and the
 * entry's history since the master received it.
 */

import { isErased } from '#console/model/log-reader';
import { capitalLabel } from '#console/model/node-label';
import { sliceWhole } from '#console/model/text';
import type { ClusterView, NodeView } from '#console/model/view';
import { count, timestamp } from '../format';
import { linkTo } from '../messages/address';
import { History } from '../parts/history';
import { useConsole } from '../state/console-state';
import { type CellState, isPositionKnown, stateOf } from './cells';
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
  other: "holds an entry here that is not the master's",
};

const EMPTY = 'The log is empty. Entries are shown here as soon as one is appended.';
const HINT = 'Point at an entry, or use the arrow keys in the lanes, to see its history.';

export function Inspector({ nodes, view, lanes }: InspectorProps) {
  const { source, cell: selected } = useConsole();
  const cell = selected.value;
  const node = nodes.find(({ id }) => id === cell?.node);
  // A former master's entries can remain on some nodes while the present master has none.
  const isEmpty = view.quorum !== null && view.head === 0 && nodes.every(({ applied }) => !applied);
  if (cell === null || node === undefined) return <p class="inspector empty">{isEmpty ? EMPTY : HINT}</p>;
  const { seq } = cell;
  // Reading the signal subscribes to it, so the component renders again when the entry has been fetched.
  lanes.fetched.value;
  const entry = lanes.known(node, seq);
  const state = stateOf(node, view.head, seq);
  const absent = node.id === view.master && seq > view.head ? 'has synced no entry here' : 'has no entry here';
  const stateless = isPositionKnown(node) ? absent : 'may or may not hold it';
  const isBrowsable = source.reader !== undefined && (state === 'committed' || state === 'held');
  return (
    <div class="inspector" aria-live="polite" aria-atomic="true">
      <p class="inspector-place">
        <b>
          {isBrowsable ? (
            <a href={linkTo({ seq })} title="Open in Messages">
              #{count(seq)}
            </a>
          ) : (
            `#${count(seq)}`
          )}
        </b>{' '}
        <bdi>{capitalLabel(node.id)}</bdi> {state === null ? stateless : WORDS[state]}
        {entry !== undefined && (
          <span class="quiet">
            {' '}
            · epoch {count(entry.epoch)} · {timestamp(entry.ts)} · id <bdi class="inspector-id">{entry.id}</bdi>
            {isErased(entry) && ' · erased'}
          </span>
        )}
      </p>
      <History seq={seq} nodes={nodes.length} />
      <Message text={entry?.message ?? ''} />
    </div>
  );
}

/**
 * A message with more characters than this may need scrolling, so it is made focusable for keyboard users.
 */
const UNSCROLLED_LENGTH_MAX = 100;
/** A message is cut off after this many characters. The Messages view shows the rest. */
const SHOWN_LENGTH = 2_000;

function Message({ text }: { readonly text: string }) {
  return (
    <p class="inspector-message" tabIndex={text.length > UNSCROLLED_LENGTH_MAX ? 0 : undefined}>
      <bdi>{text.length > SHOWN_LENGTH ? `${sliceWhole(text, 0, SHOWN_LENGTH)}…` : text}</bdi>
    </p>
  );
}
