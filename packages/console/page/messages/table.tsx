/** Shows the table of entries in the Messages view. Each row's seq links to the entry's detail. */

import { WRITER_HEADER } from '#console/model/log-reader';
import { nodeLabel } from '#console/model/node-label';
import type { ClusterView } from '#console/model/view';
import { count, list, timestamp } from '../format';
import { membersOf } from '../state/node-states';
import { type Address, linkTo, selectionOf } from './address';
import { holdersOf } from './reads/replicas';
import { patternOf, type Row } from './reads/scan';

interface TableProps {
  readonly view: ClusterView;
  readonly rows: readonly Row[];
  readonly address: Address;
  /** Called when a link in the table gets the focus. */
  readonly onFocus: () => void;
}

export function Table({ view, rows, address, onFocus }: TableProps) {
  const nodes = membersOf(view);
  const hasWriters = rows.some(({ writer }) => writer !== undefined);
  return (
    <table
      class={`messages-table${hasWriters ? ' has-writers' : ''}`}
      aria-label="Entries, newest first"
      onFocusIn={onFocus}
    >
      <thead>
        <tr>
          {['Seq', 'Time', 'Stream', 'Version', 'Type', ...(hasWriters ? ['Writer'] : []), 'Message', 'Held by'].map(
            (title) => (
              <th key={title} scope="col">
                {title}
              </th>
            ),
          )}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr key={row.seq} aria-current={row.seq === address.seq}>
            <th scope="row">
              <a id={`entry-${row.seq}`} href={linkTo({ ...address, seq: row.seq })}>
                {count(row.seq)}
              </a>
            </th>
            <td class="quiet">{timestamp(row.ts)}</td>
            <td class="messages-name">
              {row.stream !== undefined && <a href={linkTo({ stream: row.stream })}>{row.stream}</a>}
            </td>
            <td class="messages-name messages-version">{row.version !== undefined && count(row.version)}</td>
            <td class="messages-name">{row.type !== undefined && <bdi>{row.type}</bdi>}</td>
            {hasWriters && (
              <td class="messages-name">
                {row.writer && (
                  <a href={linkTo({ ...selectionOf(address), header: `${WRITER_HEADER}:${row.writer}` })}>
                    {row.writer}
                  </a>
                )}
              </td>
            )}
            <td class="messages-preview">
              {row.position !== undefined && <span class="quiet">position {count(row.position)} </span>}
              {row.isErased && <span class="quiet">erased </span>}
              <Preview text={row.preview} sought={address.q} />
            </td>
            <td>
              <a href={linkTo({ ...address, seq: row.seq })} tabIndex={-1}>
                <Holders nodes={nodes} holders={holdersOf(view, row)} isCommitted={row.seq <= view.commit} />
              </a>
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function Preview({ text, sought }: { readonly text: string; readonly sought: string | undefined }) {
  // The pattern has one capturing group, so `split` puts the matches at the odd indexes.
  const parts = sought === undefined ? [text] : text.split(patternOf(sought));
  return <bdi>{parts.map((part, at) => (at % 2 === 0 ? part : <mark key={at}>{part}</mark>))}</bdi>;
}

interface HoldersProps {
  readonly nodes: readonly string[];
  readonly holders: readonly string[];
  readonly isCommitted: boolean;
}

function Holders({ nodes, holders, isCommitted }: HoldersProps) {
  const label = `${list(holders.map(nodeLabel)) || 'No known node'}; ${isCommitted ? 'committed' : 'not committed'}`;
  return (
    <span class="holders quiet" role="img" aria-label={label} title={label} data-committed={isCommitted}>
      {nodes.map((id) => (
        <i key={id} data-holds={holders.includes(id)} />
      ))}
      <span>{nodes.every((id) => holders.includes(id)) ? 'all' : holders.join(', ')}</span>
    </span>
  );
}
