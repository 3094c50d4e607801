/** Lays out the console's page: the header, the panels of the current view, and the notices and dialogs. */
import type { ComponentChildren } from 'preact';
import { useEffect, useMemo } from 'preact/hooks';
import { Refusal } from '#console/model/source';
import type { ClusterView } from '#console/model/view';
import { Cluster } from './cluster/cluster';
import { Flow } from './flow/flow';
import { sentence } from './format';
import { Lanes } from './lanes/lanes';
import { Messages } from './messages/messages';
import { type ConsoleState, useConsole } from './state/console-state';
import { outdated } from './state/node-states';
import { route } from './state/route';
import { Streams } from './streams/streams';
import { Announcer } from './views/announcer';
import { Append } from './views/append';
import { Disturb } from './views/disturb';
import { Exposure } from './views/exposure';
import { Header } from './views/header';
import { Nodes } from './views/nodes';
import { Notices } from './views/notices';
import { Outdated } from './views/outdated';
import { Summary } from './views/summary';
import { Time } from './views/time';
import { TokenDialog } from './views/token-dialog';
import { Waiting } from './views/waiting';
import { WhatIf } from './views/what-if';

const VIEWS = { overview: Overview, messages: Messages, streams: Streams, cluster: Cluster, lab: Lab };

interface PageProps {
  /** The lab's controls, which are shown above the state of the log. */
  readonly controls: ComponentChildren;
}

/** The root component. It must be rendered inside a `ConsoleContext`. */
export function Page({ controls }: PageProps) {
  const state = useConsole();
  useEffect(() => state.follow(), [state]);
  const view = state.view.value;
  const { isOutdated } = state;
  const shown = useMemo(() => view && (isOutdated ? outdated(view) : view), [view, isOutdated]);
  const name = state.source.kind === 'lab' ? 'lab' : route.value.name;
  const Panels = VIEWS[name];
  const connection = state.link;
  const trouble = troubleOf(state);
  useEffect(() => {
    document.title = trouble === null ? 'replicated-log' : `${trouble}: replicated-log`;
  }, [trouble]);
  return (
    <>
      <Header />
      <main class={`page page-${name}${isOutdated ? ' page-old' : ''}`}>
        <h1 class="hidden">Replicated log</h1>
        {controls}
        {view === null || shown === null ? (
          <p class="empty first">
            {connection.value instanceof Refusal ? (
              <Unanswered refusal={connection.value} />
            ) : (
              'Waiting for the state of the log.'
            )}
          </p>
        ) : (
          <>
            {isOutdated ? (
              <Outdated view={view} />
            ) : (
              name !== 'messages' && name !== 'streams' && <Summary view={view} />
            )}
            <Panels view={shown} />
          </>
        )}
      </main>
      <Announcer />
      <Notices />
      <TokenDialog />
    </>
  );
}

/**
 * The overview fits on one screen. Panels that appear and disappear come last, so that they move no other
 * panel.
 */
function Overview({ view }: { readonly view: ClusterView }) {
  return (
    <>
      <Flow view={view} />
      <Disturb view={view} />
      <Lanes view={view} />
      <Append view={view} />
      <Nodes view={view} />
      <Waiting view={view} />
    </>
  );
}

function Lab({ view }: { readonly view: ClusterView }) {
  return (
    <>
      <Nodes view={view} />
      <Append view={view} />
      <Waiting view={view} />
      <Exposure view={view} />
      <WhatIf view={view} />
      <Disturb view={view} />
      <Time view={view} />
    </>
  );
}

/**
 * Explains why the page has no state to show. If no node answers, it links to the lab, because `npm run lab`
 * serves this page without a node.
 */
function Unanswered({ refusal }: { readonly refusal: Refusal }) {
  if (useConsole().source.kind === 'lab' || refusal.kind === 'token') return <>{sentence(refusal.message)}</>;
  return (
    <>
      {sentence(refusal.message)} The <a href="#lab">lab</a> needs no node.
    </>
  );
}

/** Returns the problem that the tab's title names, or null if there is none. */
function troubleOf({ link: connection, view }: ConsoleState): string | null {
  if (connection.value instanceof Refusal) return connection.value.kind === 'token' ? 'No access' : 'No connection';
  return view.value?.closed ? 'Refuses appends' : null;
}
