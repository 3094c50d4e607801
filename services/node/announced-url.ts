/** Chooses the HTTP address that a node announces to the other nodes, which redirect clients to it. */
import type { Logger } from 'pino';
import { isLoopbackHostHeader } from '#http/known-host';
import { logEvent } from '#process/logger';
import type { NodeSettings } from '#process/node-settings';

/**
 * Returns PUBLIC_URL if it is set, and otherwise the address at which the server listens.
 *
 * A node that listens on all addresses does not know by which of them others reach it, so it announces
 * loopback. That only works while all nodes run on one machine, so a warning is logged.
 * @param url the address at which clients on this machine reach the server
 */
export function announcedUrl(
  { host, publicUrl }: Pick<NodeSettings['http'], 'host' | 'publicUrl'>,
  url: string,
  logger: Logger,
): string {
  if (publicUrl !== null) return publicUrl;
  if (isLoopbackHostHeader(new URL(url).host) && !isLoopbackHostHeader(host))
    logEvent(logger, 'warn', 'settings.no-public-url', { url });
  return url;
}
