/**
 * Returns whether a bare host name or IP address, without port or brackets, is a loopback name or address.
 */
export function isLoopback(host: string): boolean {
  const name = host.toLowerCase();
  if (name === 'localhost' || name.endsWith('.localhost') || name === '::1') return true;
  return /^(?:::ffff:)?127(?:\.[0-9]{1,3}){3}$/.test(name);
}
