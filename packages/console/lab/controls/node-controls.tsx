/**
 * Renders the table of buttons that break a node's process, connection or disk. Unlike the map in
 * network-map.tsx, the table can be used with a keyboard.
 */
import type { ComponentChildren } from 'preact';
import type { Act } from '../cluster/acts';
import type { LabSource } from '../lab-source';
import type { NodeStatus } from '../play/calls';
import { useAct } from './use-act';

/** How much longer a slow disk takes for a write, in milliseconds. */
const SLOW_MS = 500;

interface NodeControlsProps {
  readonly lab: LabSource;
  readonly nodes: readonly NodeStatus[];
}

export function NodeControls({ lab, nodes }: NodeControlsProps) {
  const act = useAct(lab);
  return (
    <div class="scrolls">
      <table class="lab-nodes">
        <caption class="quiet">
          A master’s unsynced write survives a kill in the page cache, but not a power loss.
        </caption>
        <thead>
          <tr>
            <th scope="col">Node</th>
            <th scope="col">Process</th>
            <th scope="col">Connection</th>
            <th scope="col">Disk</th>
          </tr>
        </thead>
        <tbody>
          {nodes.map((node) => (
            <NodeRow key={node.id} node={node} perform={(chosen) => act(() => lab.perform(chosen))} />
          ))}
        </tbody>
      </table>
    </div>
  );
}

interface NodeRowProps {
  readonly node: NodeStatus;
  readonly perform: (act: Act) => void;
}

function NodeRow({ node, perform }: NodeRowProps) {
  const { id, isUp, isCut, isFrozen, isDiskFull, diskDelayMs } = node;
  const button = (word: string, act: Act) => (
    <button type="button" class="button-small" aria-label={`${word}: ${id}`} onClick={() => perform(act)}>
      {word}
    </button>
  );
  /** Renders a toggle button. The first of `acts` switches the fault on, and the second switches it off. */
  const toggle = (word: string, isOn: boolean, acts: readonly [Act, Act]) => (
    <button
      type="button"
      class="button-small"
      aria-label={`${word}: ${id}`}
      aria-pressed={isOn}
      onClick={() => perform(acts[isOn ? 1 : 0])}
    >
      {word}
    </button>
  );
  const slow = (ms: number): Act => ({ do: 'slow disk', node: id, ms });
  const fill = (isFull: boolean): Act => ({ do: 'fill disk', node: id, isFull });
  return (
    <tr>
      <th scope="row">
        <bdi>{id}</bdi>
      </th>
      <Buttons>
        {isUp ? button('Kill', { do: 'kill', node: id }) : button('Start', { do: 'start', node: id })}
        {button('Power loss', { do: 'lose power', node: id })}
        {toggle('Freeze', isFrozen, [
          { do: 'freeze', node: id },
          { do: 'thaw', node: id },
        ])}
      </Buttons>
      <Buttons>
        {toggle('Cut', isCut, [
          { do: 'cut', node: id },
          { do: 'join', node: id },
        ])}
      </Buttons>
      <Buttons>
        {toggle('Slow', diskDelayMs > 0, [slow(SLOW_MS), slow(0)])}
        {toggle('Full', isDiskFull, [fill(true), fill(false)])}
        {button('Flip a bit', { do: 'damage disk', node: id })}
        {button('Lose it', { do: 'lose disk', node: id })}
      </Buttons>
    </tr>
  );
}

function Buttons({ children }: { readonly children: ComponentChildren }) {
  return (
    <td>
      <span class="lab-line">{children}</span>
    </td>
  );
}
