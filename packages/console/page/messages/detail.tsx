/** Shows one entry in full: its fields, headers, message and replication timeline. */

import { Fragment } from 'preact';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { type Entry, isErased, readOne } from '#console/model/log-reader';
import { sliceWhole } from '#console/model/text';
import type { ClusterView, NodeView } from '#console/model/view';
import { count, timestamp } from '../format';
import { Acks } from '../parts/acks';
import { History } from '../parts/history';
import { type Address, filterOf, go, linkTo } from './address';
import { formatJson } from './format-json';
import { holdersOf } from './reads/replicas';
import { isListed } from './reads/scan';
import { Refused } from './refused';
import { useRead } from './use-read';

/**
 * The number of a message's characters that are shown at first. The layout of a longer text freezes the page
 * noticeably, so the user has to ask for the rest.
 */
const SHOWN_LENGTH = 50_000;

interface DetailProps {
  readonly view: ClusterView;
  readonly node: NodeView;
  readonly address: Address;
  readonly seq: number;
}

export function Detail({ view, node, address, seq }: DetailProps) {
  const { value: entry, refusal } = useRead({
    node,
    // The entry is read again when it is trimmed, and when it arrives at the node.
    subject: [seq, seq < node.first, seq <= node.applied],
    run: (reader) => readOne(reader, { from: seq }),
  });
  const section = useRef<HTMLElement>(null);
  useEffect(() => section.current?.focus(), []);
  const close = (): void => {
    go({ ...address, seq: undefined });
    document.getElementById(`entry-${seq}`)?.focus();
  };
  return (
    <section
      class="entry"
      ref={section}
      tabIndex={-1}
      aria-label={`Entry ${count(seq)}`}
      onKeyDown={({ key }) => key === 'Escape' && close()}
    >
      <header class="panel-head">
        <h3>Entry {count(seq)}</h3>
        <button type="button" class="button-small" onClick={close}>
          Close
        </button>
      </header>
      <Refused refusal={refusal} />
      {entry === null && <p class="empty">There is no such entry. The log ends at seq {count(node.applied)}.</p>}
      {entry && (
        <>
          {!isListed(entry, { stream: address.stream, filter: filterOf(address), text: address.q }) && (
            <p class="messages-note" role="status">
              The filters hide this entry from the list.{' '}
              <a href={linkTo({ seq, positions: 'true' })}>Show it in the whole log</a>
            </p>
          )}
          <Fields fields={fieldsOf(entry)} />
          {entry.headers !== undefined && (
            <>
              <h4>Headers</h4>
              <Fields fields={entry.headers} />
            </>
          )}
          {isErased(entry) && <p class="quiet">Its original message and headers were erased.</p>}
          <Body text={entry.message} />
          <h4>Replication: {seq <= view.commit ? 'committed' : 'not committed'}</h4>
          <Acks nodes={view.nodes.map(({ id }) => id)} acks={holdersOf(view, entry)} />
          <History seq={seq} nodes={view.nodes.length} />
        </>
      )}
    </section>
  );
}

type FieldValues = Readonly<Record<string, string | number | undefined>>;

function fieldsOf({ ts, id, epoch, stream, version, type, position }: Entry): FieldValues {
  return { time: timestamp(ts), id, epoch, stream, version, type, position };
}

function Fields({ fields }: { readonly fields: FieldValues }) {
  const given = Object.entries(fields).filter(([, value]) => value !== undefined);
  return (
    <dl>
      {given.map(([name, value]) => (
        <Fragment key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </Fragment>
      ))}
    </dl>
  );
}

function Body({ text }: { readonly text: string }) {
  const [isRaw, setRaw] = useState(false);
  const [isWhole, setWhole] = useState(false);
  const json = useMemo(() => formatJson(text), [text]);
  const bytes = useMemo(() => new TextEncoder().encode(text).length, [text]);
  const shown = isRaw ? text : (json ?? text);
  return (
    <>
      <div class="panel-head">
        <h4>
          Message <span class="quiet">{count(bytes)} B</span>
        </h4>
        {json !== null && (
          <button type="button" class="button-small" aria-pressed={isRaw} onClick={() => setRaw(!isRaw)}>
            Raw
          </button>
        )}
      </div>
      <pre tabIndex={text === '' ? undefined : 0}>{isWhole ? shown : sliceWhole(shown, 0, SHOWN_LENGTH)}</pre>
      {!isWhole && shown.length > SHOWN_LENGTH && (
        <button type="button" onClick={() => setWhole(true)}>
          Show the remaining {count(shown.length - SHOWN_LENGTH)} characters
        </button>
      )}
    </>
  );
}
