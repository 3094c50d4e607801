/** Says which guarantee of the log was broken, and how that shows. */
export class Violation extends Error {
  constructor(
    readonly rule: string,
    what: string,
  ) {
    super(`${rule}: ${what}`);
    this.name = 'Violation';
  }
}
