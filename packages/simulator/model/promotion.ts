/**
 * Switches a simulated promotable node between its two roles, as services/promotable does. The real
 * `Succession` decides when. A change of role stops the node's `SimProcess`, and starts another one on the
 * same disk.
 */
import { Succession, type SuccessionSettings } from '#promotable/core/succession';
import type { Connection } from './connection';
import type { ControlSession } from './control-session';
import { MasterProcess } from './master-process';
import { SecondaryProcess } from './secondary-process';
import type { ProcessHost, SimProcess } from './sim-process';

/** The longest time that a change of role takes, in milliseconds. */
const CHANGE_MS = 200;

export class Promotion {
  private readonly succession: Succession;
  /** The connection on which a check of the lock is in flight, or null if none is. */
  private lookingOn: Connection | null = null;

  constructor(
    private readonly world: ProcessHost & { nextRequest(): number },
    private readonly control: ControlSession,
    settings: SuccessionSettings,
  ) {
    this.succession = new Succession(settings);
    if (settings.isBootstrapNode) this.succession.becomeMaster();
  }

  get isNominated(): boolean {
    return this.succession.isNominated;
  }

  tick(process: SimProcess): void {
    if (process instanceof MasterProcess) this.tickAsMaster(process);
    else if (process instanceof SecondaryProcess) this.tickAsSecondary(process);
  }

  /** Ends the node's current role, and starts `role` after a short delay. */
  change(process: SimProcess, role: 'master' | 'secondary'): void {
    const { succession, world } = this;
    if (role === 'master') succession.becomeMaster();
    else succession.becomeSecondary(world.now, world.random.next());
    world.changeRole(process, role, 1 + world.random.below(CHANGE_MS));
  }

  private tickAsMaster(process: MasterProcess): void {
    const { succession, world } = this;
    const { view } = process.machine;
    const status = view.leaderStatus;
    // A master with a full disk transfers its leadership if another node could take over.
    const canLeaveFullDisk = !process.disk.hasSpace && view.hasSuccessor;
    const decision = succession.lead(world.now, status, canLeaveFullDisk);
    if (decision === 'follow') this.change(process, 'secondary');
    if (decision === 'transfer') process.dispatch({ type: 'transfer', request: world.nextRequest(), to: null });
  }

  /**
   * Makes the moves that the succession asks for: become a master (`lead`), ask for pre-votes (`ask`), check
   * on the master (`probe`), or check whether the lock is free (`look`).
   */
  private tickAsSecondary(process: SecondaryProcess): void {
    const { succession, world } = this;
    for (const move of succession.follow(world.now, process.machine.eligibility)) {
      if (move === 'lead') this.change(process, 'master');
      else if (move === 'ask') process.dispatch({ type: 'preVote', random: world.random.next() });
      else if (move === 'probe') this.probeMaster(process);
      else this.lookAtLock(process);
    }
  }

  /**
   * Asks the broker whether the master's reply queue still exists. The broker deletes that queue when the
   * master's connection ends, and the secondary then shortens its election timeout.
   */
  private probeMaster(process: SecondaryProcess): void {
    const probe = process.machine.eligibility?.probe ?? null;
    if (probe === null) return;
    this.control.probe(probe.queue, (isGone) => {
      if (process.isAlive) process.dispatch({ type: 'queueProbed', probe, isGone });
    });
  }

  /**
   * Asks the broker whether the lock is free, unless a check is in flight on the current connection. A check
   * on an earlier connection does not count, because its answer is lost.
   */
  private lookAtLock(process: SecondaryProcess): void {
    const { control, succession, world } = this;
    // `control.up` is the current connection, or null while the session is down.
    if (this.lookingOn === control.up) return;
    this.lookingOn = control.up;
    control.lookAtLock((isFree) => {
      this.lookingOn = null;
      if (process.isAlive) succession.recordLook(world.now, isFree);
    });
  }
}
