/** Shows the lanes' positions as a table, for screen readers and for anyone who wants the numbers. */
import type { NodeView } from '#console/model/view';
import { count, ranges } from '../format';
import { appearanceOf, positionsOf } from '../state/node-states';
import { isPositionKnown, missingOf } from './cells';

interface PositionsTableProps {
  readonly nodes: readonly NodeView[];
  /** The master's head, or null if no master reports. */
  readonly head: number | null;
}

export function PositionsTable({ nodes, head }: PositionsTableProps) {
  return (
    <details>
      <summary>Positions as a table</summary>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: a region that scrolls must be reachable by keyboard. */}
      <section class="scrolls" aria-label="Positions of each node" tabIndex={0}>
        <table>
          <thead>
            <tr>
              <th>Node</th>
              <th>State</th>
              <th class="number-cell">Held up to</th>
              <th class="number-cell">Committed up to</th>
              <th>Missing</th>
              <th>Out of order</th>
              <th>Last truncated</th>
            </tr>
          </thead>
          <tbody>
            {nodes.map((node) => (
              <tr key={node.id}>
                <th scope="row">
                  <bdi>{node.id}</bdi>
                </th>
                <td>{appearanceOf(node).word}</td>
                <td class="number-cell">{count(positionsOf(node).applied)}</td>
                <td class="number-cell">{count(positionsOf(node).commit)}</td>
                <td>{head === null || !isPositionKnown(node) ? '–' : ranges(missingOf(node, head))}</td>
                <td>{node.hasReported === false ? '–' : ranges(node.buffered)}</td>
                <td>{node.hasReported === false ? '–' : ranges(node.truncated === null ? [] : [node.truncated])}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </section>
    </details>
  );
}
