/**
 * Shows the panel "Append": the form, and the appends that this page has sent, with their acks and outcomes.
 */
import { useEffect, useLayoutEffect, useReducer, useRef } from 'preact/hooks';
import type { AppendFailure, AppendOutcome } from '#console/model/source';
import type { ClusterView } from '#console/model/view';
import { count, duration, sentence } from '../format';
import { Acks } from '../parts/acks';
import { Panel } from '../parts/panel';
import { StateMark } from '../parts/state-mark';
import { useConsole } from '../state/console-state';
import { membersOf, type Tone } from '../state/node-states';
import { canRepeat, isHeldNowhere, progressOf, returnsToForm, type SentAppend, waitsFor } from '../state/sent-append';
import { AppendForm } from './append-form';

export function Append({ view }: { readonly view: ClusterView }) {
  const sent = useConsole().appends.list;
  const list = useRef<HTMLOListElement>(null);
  const [newest] = sent.value;
  // The user must see the outcome of a new append, even after scrolling down to older ones. A user who has
  // moved on to another panel is not brought back.
  useLayoutEffect(() => {
    const isInUse = list.current?.closest('section')?.contains(document.activeElement) === true;
    if (!isInUse) return;
    list.current?.scrollTo({ top: 0 });
    list.current?.querySelector('.sent-newest')?.scrollIntoView({ block: 'nearest' });
  }, [newest?.sentAt, newest?.outcome]);
  const nodes = membersOf(view);
  // Appends in flight come first, so that later appends do not push them out of sight.
  const rows = sent.value.toSorted((a, b) => Number(a.outcome !== null) - Number(b.outcome !== null));
  // The list may show only its first rows.
  const unacknowledged = sent.value.filter(({ outcome }) => outcome?.status !== 'acknowledged').length;
  const tally = unacknowledged > 1 && <span class="quiet">{count(unacknowledged)} without a receipt</span>;
  return (
    <Panel title="Append" area="area-append" aside={tally}>
      <AppendForm view={view} nodes={nodes.length} />
      {sent.value.length === 0 ? (
        <p class="empty">
          The write concern is the number of nodes, always including the master, that must store the entry before the
          master responds.
        </p>
      ) : (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: a list that scrolls must be reachable by keyboard.
        <ol ref={list} class="sent scrolls" aria-label="Appends from this page" tabIndex={0}>
          {rows.map((append) => (
            <li key={append.sentAt} class={append === newest ? 'sent-append sent-newest' : 'sent-append'}>
              <Sent append={append} view={view} nodes={nodes} />
            </li>
          ))}
        </ol>
      )}
    </Panel>
  );
}

interface SentProps {
  readonly append: SentAppend;
  readonly view: ClusterView;
  readonly nodes: readonly string[];
}

function Sent({ append, view, nodes }: SentProps) {
  const { request, outcome } = append;
  const { seq, acks, required } = progressOf(append, view);
  const { tone, word } =
    outcome === null ? { tone: 'busy' as const, word: 'In flight' } : OUTCOME_LABELS[outcome.status];
  const wait = outcome === null ? waitsFor({ acks, required }, nodes, view.master) : null;
  const isTrimmed = view.nodes.some(({ id, first }) => id === view.master && seq !== null && seq < first);
  return (
    <>
      <p class="sent-line">
        <StateMark tone={tone} />
        <span class={`sent-word tone-${tone}`}>{word}</span>
        <bdi class="sent-message">{request.message}</bdi>
        {request.stream !== undefined && (
          <bdi class="sent-stream quiet">
            {request.stream}
            {outcome?.status === 'acknowledged' && outcome.version !== undefined && ` v${outcome.version}`}
          </bdi>
        )}
        <span class="quiet">w={request.w ?? required ?? 'default'}</span>
        <span class="sent-seq">{seq === null ? '' : `#${count(seq)}`}</span>
        <Elapsed append={append} />
      </p>
      <div class="sent-facts">
        <div class="sent-notes">
          {(outcome === null || seq !== null) && !isTrimmed && <Acks nodes={nodes} acks={acks} />}
          {outcome === null && <p class="quiet">{wait === null ? 'Sent to the master' : `Waits for ${wait}`}</p>}
          {outcome?.status === 'acknowledged' && outcome.repeated === true && (
            <p class="quiet">A duplicate, so nothing new was stored.</p>
          )}
          {isHeldNowhere(append) && <p class="tone-bad">No node holds the entry now.</p>}
          {outcome !== null && outcome.status !== 'acknowledged' && <Failure append={append} failure={outcome} />}
        </div>
        <Action append={append} />
      </div>
    </>
  );
}

const OUTCOME_LABELS: Readonly<Record<AppendOutcome['status'], { readonly tone: Tone; readonly word: string }>> = {
  acknowledged: { tone: 'good', word: 'Acknowledged' },
  refused: { tone: 'bad', word: 'Refused' },
  timeout: { tone: 'warning', word: 'Timed out' },
  unknown: { tone: 'warning', word: 'Unknown' },
};

function storedText({ status, stored, isFinal }: AppendFailure): string {
  if (stored !== 'unknown') return stored ? 'The master has stored the entry.' : 'Nothing was stored.';
  const doubt = status === 'refused' ? 'The log was not checked for this id.' : 'It may be in the log.';
  return isFinal === true ? doubt : `${doubt} A retry with the same id stores it only once.`;
}

/** Says why an append is not acknowledged. The user needs the id in order to retry at another node. */
function Failure({ append, failure }: { readonly append: SentAppend; readonly failure: AppendFailure }) {
  return (
    <p class="quiet">
      {sentence(failure.detail)} {storedText(failure)} Id <code>{append.request.id}</code>
    </p>
  );
}

/**
 * Offers to stop waiting for an append in flight, to send a finished one again, or to correct a refused one.
 */
function Action({ append }: { readonly append: SentAppend }) {
  const { appends } = useConsole();
  const repeat = ({ currentTarget }: { readonly currentTarget: HTMLElement }): void => {
    // The button of a failed append disappears with its row, and would lose the keyboard focus.
    currentTarget.closest('ol')?.focus();
    void appends.repeat(append);
  };
  // The keys keep the focus from passing to "Send again" when the append ends.
  if (append.outcome === null)
    return (
      <button key="stop" type="button" class="button-small" onClick={() => appends.stopWaiting(append)}>
        Stop waiting
      </button>
    );
  if (!canRepeat(append))
    return returnsToForm(append.outcome) && appends.isBlank ? (
      <button key="restore" type="button" class="button-small" onClick={() => appends.restore(append)}>
        Edit
      </button>
    ) : null;
  return (
    <button
      key="repeat"
      type="button"
      class="button-small"
      title="Sends the same request with the same id"
      onClick={repeat}
    >
      Send again
    </button>
  );
}

/** The interval at which the elapsed time of an append in flight is updated. */
const TICK_MS = 100;

function Elapsed({ append }: { readonly append: SentAppend }) {
  const { appends } = useConsole();
  const [, tick] = useReducer((ticks: number) => ticks + 1, 0);
  const isInFlight = append.outcome === null;
  useEffect(() => {
    if (!isInFlight) return undefined;
    const timer = setInterval(tick, TICK_MS);
    return () => clearInterval(timer);
  }, [isInFlight]);
  return <span class="sent-time">{duration(appends.elapsedMs(append))}</span>;
}
