/**
 * Returns an id for an append: `console-` and 16 random hex digits. It does not use `crypto.randomUUID`,
 * which browsers offer only on HTTPS and localhost.
 */
export function randomId(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(8));
  return `console-${[...bytes].map((byte) => byte.toString(16).padStart(2, '0')).join('')}`;
}
