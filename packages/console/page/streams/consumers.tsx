/** Shows the table of consumers in the Streams view, and refreshes it periodically. */

import type { NodeView } from '#console/model/view';
import { count, duration } from '../format';
import { linkTo } from '../messages/address';
import { Refused } from '../messages/refused';
import { useRead } from '../messages/use-read';
import { inputText } from './input';
import { CONSUMERS_MAX, type Consumer } from './progress';
import { useClock } from './use-clock';
import { useConsumers } from './use-consumers';

export function Consumers({ node }: { readonly node: NodeView }) {
  const revision = useClock();
  const { value, refusal } = useRead({ node, subject: [], revision, run: useConsumers() });
  if (refusal !== undefined) return <Refused refusal={refusal} />;
  if (value === undefined) return <p class="empty">Reading…</p>;
  const { consumers, incomplete } = value;
  // If there are too many consumers, the table shows those in trouble first, and then those that lag most.
  const shown =
    consumers.length > CONSUMERS_MAX
      ? consumers
          .toSorted((a, b) => Number(troubleOf(b) !== null) - Number(troubleOf(a) !== null) || b.lag - a.lag)
          .slice(0, CONSUMERS_MAX)
      : consumers;
  return (
    <>
      {incomplete !== null && (
        <p class="messages-note" role="status">
          This list is incomplete:{' '}
          {incomplete === 'rebuilding' ? 'the node is still searching its log.' : 'there are too many consumers.'}
        </p>
      )}
      {shown !== consumers && (
        <p class="messages-note">
          These {CONSUMERS_MAX} of {count(consumers.length)} consumers lag most. <code>rlog consumers</code> lists all.
        </p>
      )}
      {consumers.length === 0 && incomplete === null && <p class="empty">No consumer has stored a position.</p>}
      {consumers.length > 0 && (
        <table class="names-table" aria-label="Consumers">
          <thead>
            <tr>
              {['Consumer', 'Position', 'Lag', 'Active', 'Waiting'].map((title) => (
                <th key={title} scope="col">
                  {title}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {shown.map((consumer) => (
              <Row key={consumer.name} consumer={consumer} />
            ))}
          </tbody>
        </table>
      )}
    </>
  );
}

function Row({ consumer }: { readonly consumer: Consumer }) {
  const { name, input, position, lag, lagExact, trimmed, active } = consumer;
  return (
    <tr>
      <th scope="row">
        <a href={linkTo({ stream: name })}>{name}</a>
        <small>
          reads <bdi>{inputText(input)}</bdi>
        </small>
      </th>
      <td>{count(position)}</td>
      <td>{trimmed ? 'trimmed' : `${lagExact ? '' : '≤ '}${count(lag)}`}</td>
      <td>{activeText(active)}</td>
      <td>
        <Waiting consumer={consumer} />
      </td>
    </tr>
  );
}

/** Shows how long the consumer's oldest unhandled entry has waited, and what is wrong, if anything. */
export function Waiting({ consumer }: { readonly consumer: Consumer }) {
  const { waitingMs } = consumer;
  const trouble = troubleOf(consumer);
  const age = ageText(waitingMs);
  return trouble === null ? <span>{age}</span> : <strong class="stalled">{`${age}, ${trouble}`}</strong>;
}

function troubleOf({ trimmed, isStalled }: Consumer): string | null {
  if (trimmed) return 'may have lost input';
  return isStalled ? 'stalled' : null;
}

function activeText(active: boolean | null): string {
  if (active === null) return 'unknown';
  return active ? 'yes' : 'no';
}

function ageText(waitingMs: number | null): string {
  if (waitingMs === null) return 'unknown';
  return waitingMs === 0 ? 'none' : duration(waitingMs);
}
