/** Chooses the absolute base URL that the OpenAPI document names. */
import { isIPv6 } from 'node:net';
import type { Context } from 'koa';
import { isLoopbackHostHeader } from '../known-host';

const HOST = /^(?:[\w.-]+|\[[0-9a-f:.]+\])(?::[0-9]{1,5})?$/i;

/**
 * Returns PUBLIC_URL, or else the local address at which the request arrived.
 *
 * Tools send their tokens to this URL, so the `Host` header of the request is trusted only if it names
 * loopback. In that case the header is preferred, because a tunnel or a container may have changed the port.
 */
export function serverUrl({ req, protocol }: Pick<Context, 'req' | 'protocol'>, publicUrl: string | null): string {
  if (publicUrl !== null) return publicUrl.replace(/\/+$/, '');
  const { host = '' } = req.headers;
  if (HOST.test(host) && isLoopbackHostHeader(host)) return `${protocol}://${host}`;
  const { localAddress = 'localhost', localPort } = req.socket;
  // This removes the prefix of an IPv4-mapped address, and the zone of an IPv6 address.
  const address = localAddress.replace(/^::ffff:(?=.*\.)|%.*$/g, '');
  return `${protocol}://${isIPv6(address) ? `[${address}]` : address}:${localPort}`;
}
