/** Reports that a checker found a broken rule. `rule` is the rule's name, such as `S4` (see README.md). */
export class Violation extends Error {
  constructor(
    readonly rule: string,
    what: string,
  ) {
    super(`${rule}: ${what}`);
    this.name = 'Violation';
  }
}
