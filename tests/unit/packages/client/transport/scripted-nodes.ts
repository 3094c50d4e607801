/** A client whose nodes answer as a test scripts it, in simulated time. */
import { RlogClient } from '#client/client';

export const delayed = (ms, response) => new Promise((resolve) => setTimeout(resolve, ms, response));
export const never = () => new Promise(() => undefined);
export const refusal = (name, status) => Response.json({ type: `/problems/${name}`, stored: false }, { status });
export const receipt = (status, headers = {}) => Response.json({ seq: 1, status }, { headers });
export const down = () =>
  Promise.reject(new TypeError('fetch failed', { cause: { code: 'ECONNREFUSED', syscall: 'connect' } }));

/** `answer` gets the number of each request, from 1, and its host. `probe` answers the probes, given the host and the request. */
export function connect(answer, { probe = (): unknown => new Response(), ...options }: Record<string, unknown> = {}) {
  const [sent, since] = [[], performance.now()];
  const fetch = (url, init) =>
    new Promise((resolve, reject) => {
      const { host, pathname } = new URL(url);
      init.signal.addEventListener('abort', () => reject(new Error('aborted')));
      const request = { ...init, url, host, at: Math.round((performance.now() - since) / 100) * 100 };
      Promise.resolve(pathname === '/livez' ? probe(host, request) : answer(sent.push(request), host)).then(
        resolve,
        reject,
      );
    });
  return { log: new RlogClient({ urls: ['a'], retryMs: 0, fetch, ...options }), sent };
}

export async function endWithin(ms, call) {
  const ended = call.catch((error) => error);
  await jest.advanceTimersByTimeAsync(ms);
  return Promise.race([ended, Promise.resolve('open')]);
}
