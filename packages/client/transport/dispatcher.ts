/**
 * Finds out whether the application has given `fetch` a dispatcher with undici's `setGlobalDispatcher`.
 * choice.ts may bypass `fetch` only if that loses none of the application's settings.
 *
 * The undici package from npm installs an Agent as soon as it is imported. An Agent does not reveal whether
 * it has options, so the client sends its requests through any such Agent. It bypasses only Node's built-in
 * Agent.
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

/**
 * The way in which requests must be sent:
 *
 * - `none`: no global dispatcher exists yet, so node:http can be used.
 * - `default`: the dispatcher is Node's built-in Agent, so node:http is tried first.
 * - `fetch`: the application has a special dispatcher, and only `fetch` uses it correctly.
 * - A `Transport`: it sends directly through a plain Agent of the undici package.
 */
export interface Dispatch {
  through: 'none' | 'default' | 'fetch' | Transport;
}

/**
 * The global properties in which all copies of undici share the dispatcher, one for each version of the
 * Dispatcher API.
 */
const SLOTS = [Symbol.for('undici.globalDispatcher.1'), Symbol.for('undici.globalDispatcher.2')];
/** The class in which undici 8 wraps its dispatcher for earlier versions. */
const WRAPPER = 'Dispatcher1Wrapper';

let last: { readonly slots: readonly unknown[]; readonly dispatch: Dispatch } = {
  slots: [],
  dispatch: { through: 'none' },
};

/**
 * Returns the way in which requests must be sent. The result is cached until the dispatcher changes.
 * choice.ts may set `through` to `fetch` in the cached object, which then applies to later requests too.
 */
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

/**
 * Whether a dispatcher is an unmodified Agent. Undici's `compose` and test spies replace its `dispatch`
 * method.
 */
function isPlainAgent(dispatcher: Dispatcher): boolean {
  const prototype = Object.getPrototypeOf(dispatcher) as object;
  return classOf(dispatcher) === 'Agent' && Reflect.get(dispatcher, 'dispatch') === Reflect.get(prototype, 'dispatch');
}

/**
 * Whether a dispatcher is an Agent of Node's built-in undici. Node does not export that class. But an Agent
 * throws if `dispatch` has no arguments, and the stack trace shows whether its code is internal to Node.
 */
function isBuiltinAgent(dispatcher: Dispatcher): boolean {
  try {
    if (isPlainAgent(dispatcher)) dispatcher.dispatch?.();
    return false;
  } catch (error) {
    return /^[^\n]*\n[^\n]*node:internal\//.test(String((error as Error).stack));
  }
}
