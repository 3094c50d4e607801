/**
 * Finds the dispatcher that the program has given `fetch` with undici's `setGlobalDispatcher`. A copy of
 * undici from npm installs an Agent as soon as it is imported, and an Agent does not show whether it has
 * options, so requests go through it. Only Node's own Agent is passed by.
 */
import type { IncomingHttpHeaders } from 'node:http';
import type { Readable } from 'node:stream';
import { headersOf } from './node-transport';
import { StreamResponse } from './stream-response';
import type { Transport } from './transport';

/** The part of undici's Dispatcher API that is used. */
interface Dispatcher {
  dispatch?(): unknown;
  request?(options: object): Promise<{ statusCode: number; headers: IncomingHttpHeaders; body: Readable }>;
}

/** How to send. `none` and `default`: the program has no dispatcher, or that of Node. */
export interface Dispatch {
  through: 'none' | 'default' | 'fetch' | Transport;
}

/** Where all copies of undici share it, for each version of the Dispatcher API. */
const SLOTS = [Symbol.for('undici.globalDispatcher.1'), Symbol.for('undici.globalDispatcher.2')];
/** Undici 8 offers its dispatcher to earlier versions in this. */
const WRAPPER = 'Dispatcher1Wrapper';

let last: { readonly slots: readonly unknown[]; readonly dispatch: Dispatch } = {
  slots: [],
  dispatch: { through: 'none' },
};

/** The same object for as long as the dispatcher stays. */
export function globalDispatch(): Dispatch {
  if (SLOTS.some((slot, at) => Reflect.get(globalThis, slot) !== last.slots[at])) {
    const slots = SLOTS.map((slot) => Reflect.get(globalThis, slot) as Dispatcher | undefined);
    last = { slots, dispatch: { through: wayThrough(slots.filter((each) => each !== undefined)) } };
  }
  return last.dispatch;
}

function wayThrough(dispatchers: readonly Dispatcher[]): Dispatch['through'] {
  const [given, ...others] = new Set(dispatchers.filter((each) => classOf(each) !== WRAPPER && !isBuiltinAgent(each)));
  if (given === undefined) return 'default';
  // Mocks, proxies and interceptors get the requests exactly as `fetch` makes them.
  if (others.length > 0 || !isPlainAgent(given) || given.request === undefined) return 'fetch';
  const request = given.request.bind(given);
  return async (url, { method = 'GET', headers, body, signal }) => {
    const { origin, pathname, search } = new URL(url);
    const answer = await request({
      origin,
      path: pathname + search,
      method,
      headers: headersOf(headers),
      body,
      signal,
    });
    return new StreamResponse(url, answer.statusCode, answer.headers, answer.body);
  };
}

function classOf(dispatcher: Dispatcher): string | undefined {
  return (dispatcher.constructor as { readonly name: string } | undefined)?.name;
}

/** `compose` and spies replace `dispatch`. */
function isPlainAgent(dispatcher: Dispatcher): boolean {
  const prototype = Object.getPrototypeOf(dispatcher) as object;
  return classOf(dispatcher) === 'Agent' && Reflect.get(dispatcher, 'dispatch') === Reflect.get(prototype, 'dispatch');
}

/** Node does not export the class. An Agent refuses an empty call, and the stack says whose code that is. */
function isBuiltinAgent(dispatcher: Dispatcher): boolean {
  try {
    if (isPlainAgent(dispatcher)) dispatcher.dispatch?.();
    return false;
  } catch (error) {
    return /^[^\n]*\n[^\n]*node:internal\//.test(String((error as Error).stack));
  }
}
