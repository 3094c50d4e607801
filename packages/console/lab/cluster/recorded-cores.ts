/** Makes the real cores, masters with the history of their entries, as the product's process has it. */

import type { Biography } from '#console/model/source';
import { EntryHistory } from '#master/history/entry-history';
import { RecordedMachine } from '#master/history/recorded-machine';
import { type Cores, REAL_CORES } from '#simulator/model/world';

/** Entries whose history a master keeps. */
const ENTRIES_KEPT = 5_000;

export class RecordedCores implements Cores {
  readonly secondary = REAL_CORES.secondary;
  private readonly histories = new Map<string, EntryHistory>();

  readonly master: Cores['master'] = (settings, start) => {
    const history = new EntryHistory(ENTRIES_KEPT);
    this.histories.set(settings.node, history);
    return new RecordedMachine(settings, start, history);
  };

  /** What the last master process of this node knows of the entry; null: nothing. */
  historyOf(node: string, seq: number): Biography | null {
    return this.histories.get(node)?.of(seq) ?? null;
  }
}
