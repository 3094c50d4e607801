/**
 * Maps the URL's fragment to a view: `#/`, `#/messages?seq=5`, `#/streams` or `#/cluster`. A fragment
 * needs no route on the server and works below a sub-path. `#lab…` belongs to the lab and is the
 * overview here.
 */
import { type ReadonlySignal, signal } from '@preact/signals';

export type ViewName = 'overview' | 'messages' | 'streams' | 'cluster';

export interface Route {
  readonly name: ViewName;
  readonly query: URLSearchParams;
}

/** Empty, null and undefined values are omitted. */
type Query = Readonly<Record<string, string | number | null | undefined>>;

/** An unknown fragment is the overview. */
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

/** Change it with a link, or with `location.replace(hrefOf(…))` to add no history entry. */
export const route: ReadonlySignal<Route> = current;

/** Keeps `route` in step with the address bar. */
export function followRoute(): void {
  const read = (): void => {
    current.value = routeOf(location.hash);
  };
  read();
  addEventListener('hashchange', read);
}
