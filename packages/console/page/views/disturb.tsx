/**
 * Shows the panel in which the user can inject faults, and can pause, stop or start nodes. "Heal all" clears
 * the faults, and resumes or starts the nodes.
 *
 * There are two kinds of pause. A node's `isPaused` means that its process is suspended. The fault `paused`
 * ("Hold queue") only keeps a running node from taking entries.
 */
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { ClusterView, Faults, NodeView } from '#console/model/view';
import { NumberField } from '../parts/number-field';
import { Panel } from '../parts/panel';
import { useConsole } from '../state/console-state';
import { inOrder } from '../state/node-states';

/** The faults that are rates. The page shows them in percent, and the source takes a fraction from 0 to 1. */
const RATES = [
  { name: 'failRate', label: 'Fail', help: 'The node stores the entries, and then fails before its ack.' },
  { name: 'dropRate', label: 'Drop', help: 'The entries are lost on arrival, so the node must fetch them.' },
  { name: 'duplicateRate', label: 'Duplicate', help: 'The entries arrive twice, and the node discards the copy.' },
  { name: 'reorderRate', label: 'Reorder', help: 'The entries are held back, so that later ones overtake them.' },
] as const satisfies readonly { readonly name: keyof Faults; readonly label: string; readonly help: string }[];

const DELAY_MS_MAX = 60_000;

const NO_FAULTS: Faults = {
  delayMs: 0,
  failRate: 0,
  dropRate: 0,
  duplicateRate: 0,
  reorderRate: 0,
  paused: false,
};

export function Disturb({ view }: { readonly view: ClusterView }) {
  const state = useConsole();
  const nodes = inOrder(view.nodes.filter(({ faults, canStop }) => faults !== null || canStop));
  const servedBy = nodes.some(({ canStop }) => canStop) ? view.servedBy : undefined;
  const heal = () =>
    Promise.all(nodes.filter(isDisturbed).map((node) => state.act((source) => healNode(source, node))));
  if (nodes.length === 0)
    return (
      <p class="quiet disturb-off">
        Fault injection is disabled. Enable it on secondaries with <code>FAULT_INJECTION=true</code>.
      </p>
    );
  return (
    <Panel
      title="Stop nodes and inject faults"
      area="area-disturb"
      aside={
        <button type="button" class="button-small" aria-disabled={!nodes.some(isDisturbed)} onClick={() => void heal()}>
          Heal all
        </button>
      }
    >
      <div class="disturb scrolls">
        {nodes.map((node) => (
          <NodeControls key={node.id} node={node} />
        ))}
        {servedBy !== undefined && (
          <p class="quiet">
            <bdi>{servedBy}</bdi> serves this page. Stop it from another node's page.
          </p>
        )}
      </div>
    </Panel>
  );
}

function isDisturbed({ state, isPaused, faults }: NodeView): boolean {
  if (isPaused === true) return true;
  return state === 'stopped' || (faults !== null && Object.values(faults).some((value) => value === true || value > 0));
}

type Source = ReturnType<typeof useConsole>['source'];

async function healNode(source: Source, { id, role, state, isPaused, faults }: NodeView): Promise<void> {
  if (isPaused === true) await source.setPaused(id, false);
  if (state === 'stopped') await source.start(id);
  else if (faults !== null) await source.setFaults(id, NO_FAULTS);
  // A paused process could not report whether it has faults, or takes any. Those that remain show up now.
  else if (role === 'secondary') await Promise.allSettled([source.setFaults(id, NO_FAULTS)]);
}

function NodeControls({ node }: { readonly node: NodeView }) {
  const { id, faults, canStop, isPaused = false } = node;
  const state = useConsole();
  const isStopped = node.state === 'stopped';
  const isSilent = isStopped || isPaused;
  const change = (changed: Partial<Faults>) => state.act((source) => source.setFaults(id, changed));
  return (
    <fieldset class="disturbed">
      <legend>
        <bdi>{id}</bdi>
      </legend>
      <span class="disturbed-ends">
        {faults !== null && (
          <button
            type="button"
            class="button-small"
            title="The node takes no entries, but still sends heartbeats"
            aria-pressed={faults.paused}
            disabled={isSilent}
            onClick={() => void change({ paused: !faults.paused })}
          >
            Hold queue
          </button>
        )}
        {canStop && (
          <button
            type="button"
            class="button-small"
            title="Suspends the process, as rlog pause does"
            disabled={isStopped}
            onClick={() => void state.act((source) => source.setPaused(id, !isPaused))}
          >
            {isPaused ? 'Resume' : 'Pause'}
          </button>
        )}
        {canStop && (
          <button
            type="button"
            class="button-small"
            onClick={() => void state.act((source) => (isStopped ? source.start(id) : source.stop(id)))}
          >
            {isStopped ? 'Start' : 'Stop'}
          </button>
        )}
      </span>
      {faults !== null && (
        <span class="disturbed-fields">
          <NumberField
            label="Delay"
            help="The node waits this long before it stores the entries."
            unit="ms"
            value={faults.delayMs}
            max={DELAY_MS_MAX}
            disabled={isSilent}
            onChange={(delayMs) => change({ delayMs })}
          />
          {RATES.map(({ name, label, help }) => (
            <NumberField
              key={name}
              label={label}
              help={help}
              unit="%"
              value={Math.round(faults[name] * 100)}
              max={100}
              disabled={isSilent}
              onChange={(percent) => change({ [name]: percent / 100 })}
            />
          ))}
        </span>
      )}
      {faults !== null && faults.failRate > 0 && <FailNote />}
    </fieldset>
  );
}

/** Explains why appends are still acknowledged while a node fails, which looks as if the fault were off. */
function FailNote() {
  const note = useRef<HTMLParagraphElement>(null);
  // The panel scrolls, and the note may appear below its edge.
  useLayoutEffect(() => {
    if (note.current?.closest('fieldset')?.matches(':focus-within')) note.current.scrollIntoView({ block: 'nearest' });
  }, []);
  return (
    <p ref={note} class="quiet">
      It fails after storing, so its next heartbeat acks instead.
    </p>
  );
}
