/** A node of the launcher that runs nothing, and notes what it was told. */
import type { ControlledNode } from '#launcher/control';

export class FakeNode implements ControlledNode {
  state: ControlledNode['state'] = 'running';
  readonly told: string[] = [];
  /** It ends as soon as it is started. */
  isBroken = false;
  /** What a stop waits for. */
  ending: Promise<void> = Promise.resolve();

  constructor(
    readonly name: string,
    readonly url = `http://${name}`,
  ) {}

  get pid(): number | null {
    return this.state === 'stopped' ? null : 42;
  }

  start(): void {
    this.told.push('start');
    if (!this.isBroken) this.state = 'running';
  }

  async awaitAnswer(): Promise<void> {
    // It answers at once.
  }

  async halt(): Promise<void> {
    this.told.push('halt');
    await this.ending;
    this.state = 'stopped';
  }

  pause(isPaused: boolean): boolean {
    if (this.state === 'stopped') return false;
    this.state = isPaused ? 'paused' : 'running';
    return true;
  }
}
