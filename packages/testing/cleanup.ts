/** Collects teardown steps, and runs them in reverse order. A step that fails does not prevent the others. */
export class Cleanup {
  private steps: (() => Promise<unknown>)[] = [];

  add(step: () => Promise<unknown>): void {
    this.steps.push(step);
  }

  /**
   * Runs and forgets the steps, so a second call does nothing.
   * @throws the first error, after all steps have run
   */
  async run(): Promise<void> {
    const errors: unknown[] = [];
    for (const step of this.steps.splice(0).reverse()) await step().catch((error: unknown) => errors.push(error));
    if (errors.length > 0) throw errors[0];
  }
}
