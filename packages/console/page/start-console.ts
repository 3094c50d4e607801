/** Loads the style sheets and renders the page, for a live cluster or for the lab. */
import { type ComponentChildren, h, render } from 'preact';
import type { ClusterSource } from '#console/model/source';
import { Page } from './app';
import { ConsoleContext, ConsoleState } from './state/console-state';
import { followRoute } from './state/route';
import './style/tokens.css';
import './style/elements.css';
import './style/layout.css';
import './style/nodes.css';
import './style/lanes.css';
import './style/append.css';
import './style/risks.css';
import './style/charts.css';
import './style/cluster.css';

interface Start {
  readonly root: HTMLElement;
  readonly source: ClusterSource;
  /** The lab's controls, which are shown above the state of the log. */
  readonly controls?: ComponentChildren;
}

/** Shows the console of a source in `root`. */
export function startConsole({ root, source, controls }: Start): void {
  followRoute();
  render(h(ConsoleContext.Provider, { value: new ConsoleState(source) }, h(Page, { controls })), root);
}
