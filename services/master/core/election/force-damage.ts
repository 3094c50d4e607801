/**
 * Adjusts the plan of a force (force.ts) if the log that it would continue has a *hole*: damaged records for
 * which no copy has been found. That log is this master's, or the one that it fetches.
 * services/master/requests/damaged-force.ts calls these functions with the *ordinary* plan, which ignores
 * holes.
 *
 * The adjusted plan truncates the log before the hole. Another node's copy may be damaged at a different
 * position, and so be left longer or shorter. The force continues the longest of the remaining logs, so it
 * loses no more than the plan says.
 */
import type { Unrepaired } from '#protocol/log/repair-truncation';
import type { ForcePlan } from './force';

/** The holes that a master knows of, in its own log and in those of other nodes. Null means no hole. */
export interface KnownHoles {
  readonly unrepaired: Unrepaired | null;
  unrepairedOn(node: string): Unrepaired | null;
}

/** Returns the hole that prevents the ordinary plan from being carried out, or null if there is none. */
export function obstacleTo(ordinary: ForcePlan, holes: KnownHoles): Unrepaired | null {
  const namesALog = ordinary.state === 'fetching' || ordinary.state === 'ready';
  if (!namesALog && !isLeading(ordinary)) return null;
  const { unrepaired } = holes;
  if (unrepaired !== null || ordinary.state !== 'fetching') return unrepaired;
  const sourceHole = holes.unrepairedOn(ordinary.from);
  if (sourceHole === null) return null;
  const plansToFetchDamagedLog = ordinary.lastSeq >= sourceHole.lastSeq;
  return plansToFetchDamagedLog ? sourceHole : null;
}

/**
 * Returns the plan that gives up the hole and everything after it. Returns a refusal if the remaining log
 * would have no configuration under which its node may lead. The plan's id includes the changes that the
 * truncation undoes, so an approval covers exactly those.
 */
export function planWithout(hole: Unrepaired, ordinary: ForcePlan): ForcePlan {
  const { node, seq, keptSeq, lastSeq, trimBefore } = hole;
  // `cut` describes the other effects of the truncation, but older releases do not report it. The fallback
  // relies on the order of the records: a log that keeps an entry also keeps its first configuration.
  const { canRun, undone } = hole.cut ?? { canRun: keptSeq > 0, undone: ['any later trim or change of members'] };
  const damage = `${node} cannot read ${seq > keptSeq ? `entry ${seq}` : `the control record after entry ${seq}`}.`;
  const canTrim = trimBefore !== undefined && isLeading(ordinary);
  const trim = canTrim ? ` Or give up only the entries before ${trimBefore}: rlog trim ${trimBefore}.` : '';
  const alternatives = `To lose nothing, start a node that has a copy, or restore a backup.${trim}`;
  if (!canRun) {
    const detail = `${damage} A force would cut off the configuration that it needs to lead, so it is refused. ${alternatives} As a last resort, import the output of rlog inspect --entries into a new log.`;
    return { state: 'refused', problem: isLeading(ordinary) ? 'not-recovering' : 'nothing-to-force', detail };
  }
  const lost = lastSeq > keptSeq ? `entries ${keptSeq + 1} to ${lastSeq}` : `the records after entry ${keptSeq}`;
  const undoes = undone.length > 0 ? ` It also undoes ${undone.join(', ')}.` : '';
  const detail = `${damage} Unless a reachable node has a copy, a force gives up ${lost} and any later ones. The intact ones stay in a set-aside folder on each node, and rlog inspect --entries prints them.${undoes} ${alternatives}`;
  return { state: 'ready', plan: ['damaged', keptSeq, ...undone].join(':'), from: node, lastSeq: keptSeq, detail };
}

/** Returns whether the ordinary force was refused because the master leads with a majority. */
function isLeading(ordinary: ForcePlan): boolean {
  return ordinary.state === 'refused' && ordinary.problem === 'not-recovering';
}
