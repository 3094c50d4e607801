/**
 * Compares the identities of logs (Kafka: cluster id), so that a node never mixes the records of two logs.
 *
 * A log's *identity* begins with its log id, which is the random reign of record 1. Each force by an operator
 * (Kafka: unclean leader election) begins a *branch* of the log, and adds its own reign to the identity.
 * Messages and files write the identity as a path, `60c249b35917a53d/0b1f…`. A node that holds no log and has
 * followed none is *blank*, and its identity is `null`.
 *
 *     a = b                 They are the same branch of the same log.
 *     a is a prefix of b    b is a later branch. A node of a can follow b, but not the reverse.
 *     neither               The logs are *foreign* to each other, and must exchange no records.
 *
 * Indexes, epochs and hard states have a meaning within one log only.
 */

/** A path of reigns, never empty. */
export type Identity = string;

const SEPARATOR = '/';

/** Longest identity that is accepted, in characters: enough for a log that was forced 59 times. */
export const IDENTITY_LENGTH_MAX = 1024;

/** Returns the log id, which all branches of a log share. */
export function logIdOf(identity: Identity): string {
  return identity.split(SEPARATOR, 1)[0] ?? identity;
}

/** Returns the identity of the branch that a force with this reign begins. */
export function branchOf(identity: Identity, reign: string): Identity {
  return identity + SEPARATOR + reign;
}

/**
 * Returns the reigns of the forces that lead from `former` to `later`, oldest first. `former` must be a
 * prefix of `later`.
 */
export function branchesBetween(former: Identity, later: Identity): readonly string[] {
  return later.slice(former.length).split(SEPARATOR).slice(1);
}

/**
 * Whether `b` is `a` or a later branch of `a`. The identity of a blank node (null) is a prefix of every
 * identity.
 */
export function isPrefixOf(a: Identity | null, b: Identity | null): boolean {
  if (a === null || a === b) return true;
  return b?.startsWith(a + SEPARATOR) === true;
}

/** Whether these are two logs of which neither can follow the other. Never true of a blank node. */
export function isForeign(a: Identity | null, b: Identity | null): boolean {
  return !isPrefixOf(a, b) && !isPrefixOf(b, a);
}

/** Whether `a` continues `b`: a later branch of its log, or any log when `b` is blank. */
export function extendsLog(a: Identity | null, b: Identity | null): boolean {
  return a !== b && isPrefixOf(b, a);
}

/** Returns the longer of two identities, which must not be foreign to each other. */
export function longerOf(a: Identity | null, b: Identity | null): Identity | null {
  return isPrefixOf(a, b) ? b : a;
}
