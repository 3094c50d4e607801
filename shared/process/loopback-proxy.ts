const LOOPBACK_HOSTS = 'localhost,127.0.0.1,[::1]';

/**
 * Exempts this machine from the proxy that NODE_USE_ENV_PROXY gives `fetch`, which has another loopback.
 * Node reads the variable for every request, and child processes inherit it.
 */
export function bypassProxyOnLoopback(environment: NodeJS.ProcessEnv): void {
  const exempt = environment.no_proxy ?? environment.NO_PROXY;
  // The wildcard counts only when it stands alone.
  if (exempt !== '*') environment.no_proxy = exempt ? `${exempt},${LOOPBACK_HOSTS}` : LOOPBACK_HOSTS;
}
