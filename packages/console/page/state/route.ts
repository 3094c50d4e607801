/**
 * Maps the URL's fragment to a view: `#/`, `#/messages?seq=5`, `#/streams` or `#/cluster`. A fragment needs
 * no route on the server, and works when the console is served below a sub-path. A fragment that begins with
 * `#lab` belongs to the lab, and this module treats it as the overview.
 */
import { type ReadonlySignal, signal } from '@preact/signals';

export type ViewName = 'overview' | 'messages' | 'streams' | 'cluster';

export interface Route {
  readonly name: ViewName;
  readonly query: URLSearchParams;
}

/** The query parameters of a link. Empty, null and undefined values are omitted from the link. */
type Query = Readonly<Record<string, string | number | null | undefined>>;

/** Parses a fragment. An unknown fragment selects the overview. */
export function routeOf(hash: string): Route {
  const [, name = 'overview', query] = /^#\/(messages|streams|cluster)\/?(?:\?(.*))?$/.exec(hash) ?? [];
  return { name: name as ViewName, query: new URLSearchParams(query) };
}

export function hrefOf(name: ViewName, query: Query = {}): string {
  const pairs = Object.entries(query).map(([key, value]): [string, string] => [key, String(value ?? '')]);
  const search = new URLSearchParams(pairs.filter(([, value]) => value !== '')).toString();
  return `#/${name === 'overview' ? '' : name}${search === '' ? '' : `?${search}`}`;
}

const current = signal(routeOf(''));

/** The current route. To change it, use a link, or `location.replace(hrefOf(…))` to avoid a history entry. */
export const route: ReadonlySignal<Route> = current;

/** Keeps `route` in step with the address bar. */
export function followRoute(): void {
  const read = (): void => {
    current.value = routeOf(location.hash);
  };
  read();
  addEventListener('hashchange', read);
}
