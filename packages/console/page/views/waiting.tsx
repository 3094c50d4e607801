/**
 * Shows the panel "Blocked and refused": why appends are refused, and which appends wait for which nodes. The
 * panel is absent while appends are accepted and none is blocked.
 */

import { nodeLabel } from '#console/model/node-label';
import type { ClusterView, WaitingAppend } from '#console/model/view';
import { count, duration, list } from '../format';
import { Panel } from '../parts/panel';
import { StateMark } from '../parts/state-mark';
import { hasNode } from '../state/has-node';
import { membersOf } from '../state/node-states';
import { waitsFor } from '../state/sent-append';

/** An append counts as blocked once it has waited this long. A shorter wait is normal, and is not listed. */
const BLOCKED_MS = 200;

export function Waiting({ view }: { readonly view: ClusterView }) {
  const { waitingCount, atMs } = view;
  const waiting = view.waiting.filter(({ sinceMs }) => atMs - sinceMs >= BLOCKED_MS);
  const nodes = membersOf(view);
  // `view.waiting` lists only the appends that have waited longest, while `waitingCount` counts all of them.
  const others = waitingCount - view.waiting.length;
  if (waiting.length === 0 && !view.closed) return null;
  return (
    <Panel
      title="Blocked and refused"
      area="area-waiting"
      aside={view.quorum !== null && <span class="quiet">{count(waitingCount)} waiting</span>}
    >
      <Availability view={view} />
      {waiting.length > 0 && (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: a region that scrolls must be reachable by keyboard.
        <section class="scrolls" aria-label="Waiting appends" tabIndex={0}>
          <table>
            <thead>
              <tr>
                <th class="number-cell">Seq</th>
                <th class="number-cell">Held by</th>
                <th class="wide-cell">Waits for</th>
                <th class="number-cell">Since</th>
              </tr>
            </thead>
            <tbody>
              {waiting.map((append) => (
                <Row key={append.seq} append={append} nodes={nodes} master={view.master} atMs={atMs} />
              ))}
            </tbody>
          </table>
          {others > 0 && <p class="quiet">and {count(others)} newer ones</p>}
        </section>
      )}
    </Panel>
  );
}

interface RowProps {
  readonly append: WaitingAppend;
  readonly nodes: readonly string[];
  readonly master: string | null;
  readonly atMs: number;
}

function Row({ append: { seq, id, w, acks, sinceMs }, nodes, master, atMs }: RowProps) {
  return (
    <tr title={`id ${id}`}>
      <td class="number-cell">{count(seq)}</td>
      <td class="number-cell">
        {acks.length} of {w}
      </td>
      <td>
        <bdi>{waitsFor({ acks, required: w }, nodes, master) ?? 'the commit'}</bdi>
      </td>
      <td class="number-cell">{duration(atMs - sinceMs)}</td>
    </tr>
  );
}

/**
 * Shows whether appends are accepted, which they are if `closed` is null. If they are refused, it names the
 * rule and what would end the refusal. The rule links to its explanation only if a node serves the page.
 */
function Availability({ view: { closed, quorum } }: { readonly view: ClusterView }) {
  if (closed === undefined)
    return (
      <p class="gate tone-idle">
        <StateMark tone="idle" />
        Without a connection it is not known whether appends are accepted.
      </p>
    );
  if (closed === null)
    return (
      <p class="gate tone-good">
        <StateMark tone="good" />
        <span>
          <b>Appends are accepted.</b>
          {quorum !== null && ` ${quorum.required} nodes have to be up, ${quorum.alive} are.`}
        </span>
      </p>
    );
  const unnamed = closed.missing.filter((node) => !closed.detail.includes(node));
  return (
    <p class="gate gate-closed tone-bad">
      <StateMark tone="bad" />
      <span>
        <b>Appends are refused</b> (
        {hasNode() ? <a href={`problems/${encodeURIComponent(closed.reason)}`}>{closed.reason}</a> : closed.reason}):{' '}
        {closed.detail}
        {unnamed.length > 0 && (
          <>
            {' '}
            Missing: <bdi>{list(unnamed.map(nodeLabel))}</bdi>.
          </>
        )}
      </span>
    </p>
  );
}
