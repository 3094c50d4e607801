/**
 * Defines the write concern (Kafka: acks): how many nodes, the master included, must hold an entry before its
 * client is answered. In this file, n is the number of nodes: the members plus the master.
 */

/** A write concern as a client states it: a number from 1 to n, `"majority"` (⌊n/2⌋ + 1) or `"all"` (n). */
export type WriteConcern = number | 'majority' | 'all';

/** Returns n for a log with this many secondaries. */
export function nodeCount(members: number): number {
  return members + 1;
}

/** Returns the smallest number of nodes such that any two sets of that size, out of n, share a node. */
export function majority(n: number): number {
  return Math.floor(n / 2) + 1;
}

/**
 * Returns how many of the n nodes must hold the entry. A numeric write concern may exceed n, and the caller
 * then refuses the append.
 */
export function requiredAcks(writeConcern: WriteConcern, n: number): number {
  if (writeConcern === 'all') return n;
  if (writeConcern === 'majority') return majority(n);
  return writeConcern;
}

/**
 * Parses a write concern from a query parameter or an environment variable: a whole number of 1 or more,
 * `majority` or `all`. Returns null for any other text.
 */
export function parseWriteConcern(text: string): WriteConcern | null {
  if (text === 'majority' || text === 'all') return text;
  if (!/^[1-9][0-9]{0,8}$/.test(text)) return null;
  return Number(text);
}
