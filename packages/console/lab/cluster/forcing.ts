/**
 * Plays the operator who forces a log that has lost the disks of half of its voters or more, as `rlog force`
 * does. The master decides what a force does (services/master/core/election/force.ts).
 */
import type { ForcePlan, ForceRefusal } from '#master/core/election/force';
import { capitalLabel } from '#protocol/node-label';
import type { LogRecord, Voter } from '#protocol/record';
import { majority } from '#protocol/write-concern';
import type { GuaranteeLedger } from '#simulator/checks/guarantee-ledger';
import type { MasterProcess } from '#simulator/model/master-process';
import type { World } from '#simulator/model/world';
import type { Journal } from '../traffic/journal';
import { withoutCommands } from './advice';
import { foremostMaster } from './leader';

/** The interval at which the operator repeats the request, in simulated milliseconds. */
const ASK_AGAIN_MS = 200;
/** The operator gives up after this many simulated milliseconds, which suffice for several elections. */
const PATIENCE_MS = 30_000;
/** These refusals may pass: the master has not missed its voters yet, or has not got the lock yet. */
const PASSING: readonly ForceRefusal[] = ['not-recovering', 'standby'];

export class Forcing {
  /** Whether the operator is still asking for a force. */
  isAsking = false;
  /** The reason why the latest force has failed, or null if it has not. */
  refusal: string | null = null;

  constructor(
    private readonly world: World,
    private readonly ledger: GuaranteeLedger,
    private readonly journal: Journal,
  ) {}

  /** Whether so many disks are lost that the log cannot accept appends again without a force. */
  get isNeeded(): boolean {
    const { world, ledger } = this;
    if (ledger.isGuaranteed) return false;
    const voters = newestVoters(world);
    // No disk has the log. The master bootstraps another by itself only if the broker has forgotten it too.
    if (voters === null) return world.broker.knowsLog;
    const intact = voters.filter(({ node, store }) => world.disks.get(node)?.store === store);
    return intact.length < majority(voters.length);
  }

  /** Asks for a force until a master carries it out or refuses it. */
  begin(): void {
    if (this.isAsking) return;
    this.isAsking = true;
    this.refusal = null;
    this.ask(this.world.now + PATIENCE_MS);
  }

  private ask(deadlineMs: number): void {
    const { world } = this;
    // Where any node may lead, the nodes take turns as candidates, so at times no master is up.
    const master = foremostMaster(world);
    const plan = master !== null && !master.isFrozen && master.confirmLock() ? this.askMaster(master) : null;
    if (master !== null && plan?.state === 'ready')
      return this.end(null, `${capitalLabel(master.node)} forces the log. ${plan.detail}`);
    const isFinal = plan?.state === 'refused' && !PASSING.includes(plan.problem);
    if (!isFinal && world.now < deadlineMs) return world.timeline.after(ASK_AGAIN_MS, () => this.ask(deadlineMs));
    const refusal = `The log was not forced. ${withoutCommands(plan?.detail ?? 'No master has answered.')}`;
    this.end(refusal, refusal);
  }

  private askMaster(master: MasterProcess): ForcePlan {
    const { world, ledger } = this;
    const { view } = master.machine;
    const best = view.forcePlan(world.now, 'best');
    const begin = best.state === 'refused' && best.problem === 'nothing-to-force' ? 'new' : 'best';
    const plan = view.forcePlan(world.now, begin);
    // The guarantee ends as soon as the master accepts the request, even if the force is not ready yet.
    if (plan.state !== 'refused') {
      ledger.giveUp('An operator has asked for a force');
      ledger.force();
    }
    master.dispatch({ type: 'force', request: world.nextRequest(), begin, at: world.timestamp });
    return plan;
  }

  private end(refusal: string | null, note: string): void {
    this.isAsking = false;
    this.refusal = refusal;
    this.journal.note(note);
  }
}

/** Returns the voters in the most up-to-date log on any disk, or null if no disk has a configuration. */
function newestVoters(world: World): readonly Voter[] | null {
  let newest: { readonly last: LogRecord; readonly voters: readonly Voter[] } | null = null;
  for (const { view } of world.disks.values()) {
    const last = view.at(-1);
    const control = view.findLast((record) => record.control?.control === 'members')?.control;
    if (last === undefined || control?.control !== 'members') continue;
    if (newest === null || (last.epoch - newest.last.epoch || last.index - newest.last.index) > 0)
      newest = { last, voters: control.voters };
  }
  return newest?.voters ?? null;
}
