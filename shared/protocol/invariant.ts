/**
 * Reports that a core has broken one of its own rules. The driver then stops the node, because a core in an
 * impossible state could store or acknowledge anything.
 *
 * A rule is checked where its state changes, and only if this code alone upholds it. Whatever a peer, a
 * client or a damaged file can get wrong is refused or ignored before it reaches such a check.
 */
export class InvariantError extends Error {
  /**
   * @param rule the rule that should hold, as a clause
   * @param values the state that breaks the rule
   */
  constructor(rule: string, values: Readonly<Record<string, number | string | boolean | null>>) {
    const shown = Object.entries(values).map(([name, value]) => `${name}=${JSON.stringify(value)}`);
    super(`invariant broken: ${rule} (${shown.join(', ')})`);
    this.name = 'InvariantError';
  }
}
