/**
 * Extends the master's machine so that every step is also reported to the history of entries
 * (entry-history.ts). The machine's decisions do not change.
 */
import type { MasterEffect, MasterEvent } from '../core/events';
import { MasterMachine } from '../core/master';
import type { MasterCoreSettings, MasterStart } from '../core/settings';
import type { EntryHistory } from './entry-history';

export class RecordedMachine extends MasterMachine {
  constructor(
    settings: MasterCoreSettings,
    start: MasterStart,
    private readonly history: EntryHistory,
  ) {
    super(settings, start);
  }

  override step(now: number, event: MasterEvent): MasterEffect[] {
    const out = super.step(now, event);
    this.history.observe({ now, event, out }, this.view);
    return out;
  }
}
