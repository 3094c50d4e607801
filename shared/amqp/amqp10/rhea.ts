/** Loads rhea, the client for AMQP 1.0, at its first use. Most processes never need it. */
import type * as Rhea from 'rhea';

export function loadRhea(): typeof Rhea {
  return require('rhea') as typeof Rhea;
}
