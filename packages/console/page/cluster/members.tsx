/** Lists each node's release and storage, with the operations on it. */
import { useState } from 'preact/hooks';
import type { MemberChange } from '#console/model/operator';
import type { ClusterView, NodeView } from '#console/model/view';
import { count } from '../format';
import { NodeName } from '../parts/node-name';
import { Panel } from '../parts/panel';
import { StateMark } from '../parts/state-mark';
import { useConsole } from '../state/console-state';
import { inOrder, lagOf, STATES } from '../state/node-states';
import { ChangeDialog } from './change-dialog';
import { bytes } from './units';

/**
 * The columns by title. A column returns null or undefined for an unknown value, which is shown as a dash.
 */
const COLUMNS: Readonly<Record<string, (node: NodeView, view: ClusterView) => string | number | null | undefined>> = {
  State: ({ state }) => STATES[state].word,
  Version: ({ setup }) => setup?.version,
  Format: ({ setup }) => setup?.format,
  'Lag (entries)': lagOf,
  'Queue (batches)': ({ queue }) => queue?.messages,
  'Log size': ({ storage }) => storage && bytes(storage.logBytes),
  'Disk free': ({ storage }) => storage && diskText(storage),
};

function diskText({ disk }: NonNullable<NodeView['storage']>): string | null {
  if (disk === null) return 'In memory';
  const { freeBytes, freeBytesMin } = disk;
  if (freeBytes === null) return null;
  return bytes(freeBytes) + (freeBytes < freeBytesMin ? ` (needs ${bytes(freeBytesMin)})` : '');
}

export function Members({ view }: { readonly view: ClusterView }) {
  const {
    source: { operator },
    isOutdated,
  } = useConsole();
  const [change, setChange] = useState<MemberChange | null>(null);
  const master = view.nodes.find(({ id }) => id === view.master);
  const canOperate = operator !== undefined && master !== undefined && !isOutdated;
  const hasFixedRole = (node: NodeView | undefined): boolean => node?.setup?.promotable === false;
  const action = (label: string, wanted: MemberChange, isPossible = true) => (
    <button type="button" class="button-small" disabled={!canOperate || !isPossible} onClick={() => setChange(wanted)}>
      {label}
    </button>
  );
  const actions = (node: NodeView) => (
    <>
      {action(
        'Make master',
        { kind: 'transfer', node: node.id },
        node.state === 'Healthy' && !hasFixedRole(node) && !hasFixedRole(master),
      )}{' '}
      {action('Remove', { kind: 'remove', node: node.id }, node.state !== 'removed')}
    </>
  );
  return (
    <Panel title="Members" area="area-members" aside={action('Add member', { kind: 'add', node: '' })}>
      <table class="members">
        <thead>
          <tr>
            {['Node', ...Object.keys(COLUMNS), 'Actions'].map((title) => (
              <th key={title}>{title}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {inOrder(view.nodes).map((node) => (
            <tr key={node.id}>
              <th scope="row">
                <StateMark tone={STATES[node.state].tone} /> <NodeName node={node} />{' '}
                {node === master && <span class="tag tag-strong">Master</span>}
              </th>
              {Object.entries(COLUMNS).map(([title, read]) => {
                const value = read(node, view) ?? '–';
                return (
                  <td key={title} data-title={title}>
                    {typeof value === 'number' ? count(value) : value}
                  </td>
                );
              })}
              <td>{node !== master && actions(node)}</td>
            </tr>
          ))}
        </tbody>
      </table>
      {view.nodes.some(hasFixedRole) && (
        <p class="quiet">
          Leadership transfer needs <code>PROMOTABLE=true</code> on both nodes, as with{' '}
          <code>npm start -- --equal</code>.
        </p>
      )}
      {change !== null && operator !== undefined && (
        <ChangeDialog change={change} view={view} operator={operator} onClose={() => setChange(null)} />
      )}
    </Panel>
  );
}
