/**
 * Shows the page's header: the log's name, the tabs, the state of the connection, the link between the
 * console and the lab, and the choice of theme.
 */
import { useSignal } from '@preact/signals';
import { Refusal } from '#console/model/source';
import { chooseTheme, type ThemeChoice, themeChoice } from '../parts/colours';
import { StateMark } from '../parts/state-mark';
import { type ConsoleState, useConsole } from '../state/console-state';
import { hasNode } from '../state/has-node';
import type { Tone } from '../state/node-states';
import { hrefOf, route, type ViewName } from '../state/route';

const THEMES: readonly (readonly [ThemeChoice, string])[] = [
  ['auto', 'System theme'],
  ['light', 'Light'],
  ['dark', 'Dark'],
];

export function Header() {
  const state = useConsole();
  const log = state.view.value?.log ?? null;
  const isLab = state.source.kind === 'lab';
  return (
    <header class="top">
      <svg class="logo" viewBox="0 0 16 16" aria-hidden="true">
        <path d="M1 2h14v3H1zM1 6.500h10v3H1zM1 11h14v3H1z" />
      </svg>
      <span class="top-name">replicated-log</span>
      {log !== null && (
        <span class="top-log quiet" title={`Id of the log: ${log}`}>
          <bdi>{state.view.value?.broker?.logName ?? log}</bdi>
        </span>
      )}
      {!isLab && <Tabs />}
      <ConnectionStatus state={state} />
      <nav class="top-links" aria-label="Elsewhere">
        {!isLab && <a href="docs">HTTP API</a>}
        {hasNode() && <a href={isLab ? '#' : '#lab'}>{isLab ? 'Live cluster' : 'Lab'}</a>}
      </nav>
      {state.link.value !== 'connecting' && state.source.hasToken && (
        <button type="button" class="button-small" onClick={() => void state.signOut()}>
          Sign out
        </button>
      )}
      <ThemeSwitch />
    </header>
  );
}

const TABS: readonly (readonly [ViewName, string])[] = [
  ['overview', 'Overview'],
  ['messages', 'Messages'],
  ['streams', 'Streams'],
  ['cluster', 'Cluster'],
];

function Tabs() {
  return (
    <nav class="tabs" aria-label="Views">
      {TABS.map(([name, title]) => (
        <a key={name} href={hrefOf(name)} aria-current={route.value.name === name ? 'page' : undefined}>
          {title}
        </a>
      ))}
    </nav>
  );
}

function ConnectionStatus({ state }: { readonly state: ConsoleState }) {
  const link = state.link.value;
  const { tone, text } = connectionLabel(link, state.source.kind);
  const needsToken = link instanceof Refusal && link.kind === 'token';
  return (
    <span class={`link tone-${tone}`} title={link instanceof Refusal ? link.message : undefined}>
      <StateMark tone={tone} />
      {text}
      {needsToken && (
        <button
          type="button"
          class="button-small"
          onClick={() => {
            state.tokenQuestion.value = link.message;
          }}
        >
          Sign in
        </button>
      )}
    </span>
  );
}

function connectionLabel(link: ConsoleState['link']['value'], kind: 'live' | 'lab'): { tone: Tone; text: string } {
  if (link === 'connected') return { tone: 'good', text: kind === 'lab' ? 'Simulation' : 'Live' };
  if (link === 'connecting') return { tone: 'busy', text: 'Connecting' };
  return link.kind === 'token' ? { tone: 'bad', text: 'No access' } : { tone: 'bad', text: 'No connection' };
}

function ThemeSwitch() {
  const choice = useSignal(themeChoice());
  return (
    <select
      class="theme"
      aria-label="Theme"
      value={choice.value}
      onChange={(event) => {
        choice.value = event.currentTarget.value as ThemeChoice;
        chooseTheme(choice.value);
      }}
    >
      {THEMES.map(([value, word]) => (
        <option key={value} value={value}>
          {word}
        </option>
      ))}
    </select>
  );
}
