/**
 * Creates the production state machines. As in a real process, each master records the history of its
 * entries.
 */

import type { Biography } from '#console/model/source';
import { EntryHistory } from '#master/history/entry-history';
import { RecordedMachine } from '#master/history/recorded-machine';
import { type Cores, REAL_CORES } from '#simulator/model/world';

/** The number of entries whose history a master keeps. */
const ENTRIES_KEPT = 5_000;

export class RecordedCores implements Cores {
  readonly secondary = REAL_CORES.secondary;
  private readonly histories = new Map<string, EntryHistory>();

  readonly master: Cores['master'] = (settings, start) => {
    const history = new EntryHistory(ENTRIES_KEPT);
    this.histories.set(settings.node, history);
    return new RecordedMachine(settings, start, history);
  };

  /**
   * Returns the entry's history as the node's latest master process recorded it, or null if there is none.
   */
  historyOf(node: string, seq: number): Biography | null {
    return this.histories.get(node)?.of(seq) ?? null;
  }
}
