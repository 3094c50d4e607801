/**
 * Reports that a state machine threw, or did something that the simulator's model considers impossible. The
 * run then fails with the rule `invariant`.
 */
export class BrokenInvariant extends Error {
  constructor(what: string, options?: ErrorOptions) {
    super(what, options);
    this.name = 'BrokenInvariant';
  }
}
