/**
 * Shows the panel "Append": the form, and the appends that this page has sent, with their acks and outcomes.
 */
import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { AppendOutcome } from '#console/model/source';
import type { ClusterView } from '#console/model/view';
import { count, duration, sentence } from '../format';
import { Acks } from '../parts/acks';
import { Panel } from '../parts/panel';
import { StateMark } from '../parts/state-mark';
import { useConsole } from '../state/console-state';
import { membersOf, type Tone } from '../state/node-states';
import { progressOf, type SentAppend, waitsFor } from '../state/sent-append';
import { AppendForm } from './append-form';

export function Append({ view }: { readonly view: ClusterView }) {
  const { sent } = useConsole();
  const nodes = membersOf(view);
  return (
    <Panel title="Append" area="area-append">
      <AppendForm view={view} nodes={nodes.length} />
      {sent.value.length === 0 ? (
        <p class="empty">
          The write concern is the number of nodes that must store the entry before the master responds.
        </p>
      ) : (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: a list that scrolls must be reachable by keyboard.
        <ol class="sent scrolls" aria-label="Appends from this page, newest first" tabIndex={0}>
          {sent.value.map((append) => (
            <Sent key={append.sentAt} append={append} view={view} nodes={nodes} />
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
  const wait = outcome === null ? waitsFor({ acks, required }, nodes) : null;
  return (
    <li class="sent-append">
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
      {(outcome === null || outcome.status === 'acknowledged') && <Acks nodes={nodes} acks={acks} />}
      {outcome === null && <Flight append={append} wait={wait} />}
      {outcome !== null && outcome.status !== 'acknowledged' && (
        <p class="quiet">
          {sentence(outcome.detail)} {STORED[String(outcome.stored) as keyof typeof STORED]}
        </p>
      )}
      {outcome?.status === 'unknown' && <Retry append={append} />}
    </li>
  );
}

const OUTCOME_LABELS: Readonly<Record<AppendOutcome['status'], { readonly tone: Tone; readonly word: string }>> = {
  acknowledged: { tone: 'good', word: 'Acknowledged' },
  refused: { tone: 'bad', word: 'Refused' },
  timeout: { tone: 'warning', word: 'Timed out' },
  unknown: { tone: 'warning', word: 'Unknown' },
};

const STORED = {
  true: 'The entry is in the log.',
  false: 'Nothing was stored.',
  unknown: 'It may be in the log. A retry with the same id stores it only once.',
} as const;

function Flight({ append, wait }: { readonly append: SentAppend; readonly wait: string | null }) {
  const state = useConsole();
  return (
    <p class="flight quiet">
      <span>{wait === null ? 'Sent to the master' : `Waits for ${wait}`}</span>
      <button type="button" class="button-small" onClick={() => state.stopWaiting(append)}>
        Stop waiting
      </button>
    </p>
  );
}

/**
 * Offers to retry an append whose outcome is unknown. It also shows the id, which the user needs in order to
 * retry at another node.
 */
function Retry({ append }: { readonly append: SentAppend }) {
  const state = useConsole();
  return (
    <p class="flight quiet">
      <span>
        Id <code>{append.request.id}</code>
      </span>
      <button type="button" class="button-small" onClick={() => void state.repeat(append)}>
        Send again
      </button>
    </p>
  );
}

/** The interval at which the elapsed time of an append in flight is updated. */
const TICK_MS = 100;

function Elapsed({ append: { sentAt, outcome } }: { readonly append: SentAppend }) {
  const now = useSignal(performance.now());
  const isInFlight = outcome === null;
  useEffect(() => {
    if (!isInFlight) return undefined;
    const timer = setInterval(() => {
      now.value = performance.now();
    }, TICK_MS);
    return () => clearInterval(timer);
  }, [isInFlight, now]);
  return <span class="sent-time">{duration(outcome?.elapsedMs ?? now.value - sentAt)}</span>;
}
