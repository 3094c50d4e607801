/** Appends to a cluster in the background, at an even pace; what is refused or lost is not sent again. */
import { setTimeout as delay } from 'node:timers/promises';

export interface Pace {
  readonly perSecond: number;
  /** One after another, again and again. */
  readonly concerns: readonly (number | 'majority' | 'all')[];
}

/** Appends until `action` is over. @param nodes as for `Load` */
export async function underLoad(nodes: readonly string[], pace: Pace, action: () => Promise<void>): Promise<void> {
  const load = new Load(nodes, pace);
  await action().finally(() => load.end());
}

class Load {
  private isOver = false;
  private readonly sending: Promise<void>;
  private readonly unanswered = new Set<Promise<void>>();

  /** @param nodes URLs of nodes, asked in turns; one that does not lead redirects to the one that does */
  constructor(
    private readonly nodes: readonly string[],
    { perSecond, concerns }: Pace,
  ) {
    this.sending = this.send(1000 / perSecond, concerns);
  }

  /** Resolves when all that was sent is answered. */
  async end(): Promise<void> {
    this.isOver = true;
    await this.sending;
    await Promise.all(this.unanswered);
  }

  private async send(everyMs: number, concerns: Pace['concerns']): Promise<void> {
    for (let at = 0; !this.isOver; at += 1) {
      const body = JSON.stringify({ message: `Msg${at + 1}`, w: concerns[at % concerns.length] });
      const answered = this.append(this.nodes[at % this.nodes.length] ?? '', body);
      this.unanswered.add(answered);
      void answered.finally(() => this.unanswered.delete(answered));
      await delay(everyMs);
    }
  }

  private async append(node: string, body: string): Promise<void> {
    const request = { method: 'POST', headers: { 'Content-Type': 'application/json' }, body };
    await fetch(`${node}/messages`, request).then(
      (answer) => answer.arrayBuffer(),
      () => undefined,
    );
  }
}
