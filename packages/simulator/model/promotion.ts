/**
 * The life of a promotable node: what services/promotable does around its two roles. A change of role
 * is a stop and a start in the other role, with the same disk.
 */
import { Succession } from '#promotable/core/succession';
import { MasterProcess } from './master-process';
import { SecondaryProcess } from './secondary-process';
import type { ProcessHost, SimProcess } from './sim-process';

/** Longest time that a change of role takes, in milliseconds. */
const CHANGE_MS = 200;

export class Promotion {
  private readonly succession: Succession;
  private isLooking = false;

  constructor(
    private readonly world: ProcessHost,
    node: string,
    isFounder: boolean,
  ) {
    this.succession = new Succession({ node, isFounder, heartbeatIntervalMs: 500 });
    if (isFounder) this.succession.becomeMaster(world.now);
  }

  tick(process: SimProcess): void {
    const { succession, world } = this;
    if (process instanceof MasterProcess) {
      if (succession.lead(world.now, process.machine.view.tenure) === 'follow') this.change(process, 'secondary');
    } else if (process instanceof SecondaryProcess) this.follow(process);
  }

  /** Ends the node's present role; the other one begins a moment later. */
  change(process: SimProcess, role: 'master' | 'secondary'): void {
    const { succession, world } = this;
    if (role === 'master') succession.becomeMaster(world.now);
    else succession.becomeSecondary(world.now, world.random.next());
    this.isLooking = false;
    world.changeRole(process, role, 1 + world.random.below(CHANGE_MS));
  }

  private follow(process: SecondaryProcess): void {
    const { standing } = process.machine;
    const decision = this.succession.follow(this.world.now, standing);
    if (decision === 'lead') this.change(process, 'master');
    if (decision !== 'look' || this.isLooking) return;
    this.isLooking = true;
    process.lookAtLock((isFree) => {
      this.isLooking = false;
      if (this.succession.recordLook(this.world.now, isFree, standing?.rank ?? 0)) this.change(process, 'master');
    });
    // The answer is lost with the connection.
    this.world.timeline.after(1_000, () => {
      this.isLooking = false;
    });
  }
}
