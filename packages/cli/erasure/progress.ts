/** Shows which members `rlog erase` waits for. */
import type { UnfinishedMember } from '#client/erase';
import type { Local } from '../command-line/command';
import { inOneLine, notifyOfWait, sizeOf } from '../io/output';

export class ErasureProgress {
  /** The obstacle that was last printed for each member. */
  private readonly told = new Map<string, string>();

  constructor(private readonly local: Local) {}

  /** Updates the progress line. An obstacle gets a line of its own, which stays on the screen. */
  show(members: readonly UnfinishedMember[]): void {
    for (const { node, isReachable, obstacle } of members) {
      const reason = isReachable ? obstacle : 'it is unreachable, and erases the entries when it returns';
      if (reason === undefined || reason === this.told.get(node)) continue;
      this.told.set(node, reason);
      notifyOfWait(this.local, inOneLine(`${node}: ${reason}`));
    }
    const states = members.map(({ node, isReachable, bytesLeft }) => {
      if (!isReachable) return `${node} (unreachable)`;
      return bytesLeft ? `${node} (${sizeOf(bytesLeft)} left)` : node;
    });
    this.local.host.progress(inOneLine(`erasing: waiting for ${states.join(', ')}`));
  }
}
