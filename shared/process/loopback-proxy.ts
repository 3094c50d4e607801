const LOOPBACK_HOSTS = 'localhost,127.0.0.1,[::1]';

/**
 * Adds the loopback hosts to `no_proxy`. With NODE_USE_ENV_PROXY, `fetch` would otherwise send requests for
 * this machine to the proxy, where `localhost` means another machine.
 *
 * The change takes effect at once, because Node reads the variable for every request. Child processes inherit
 * it.
 */
export function bypassProxyOnLoopback(environment: NodeJS.ProcessEnv): void {
  const exempt = environment.no_proxy ?? environment.NO_PROXY;
  // The wildcard already exempts every host, and would stop working as part of a list.
  if (exempt !== '*') environment.no_proxy = exempt ? `${exempt},${LOOPBACK_HOSTS}` : LOOPBACK_HOSTS;
}
