/**
 * Adjusts the plan of a force (force.ts) if the log that it would continue has a *hole*: damaged records for
 * which no copy has been found. That log is this master's, or the one that it fetches.
 * services/master/requests/damaged-force.ts calls these functions with the *ordinary* plan, which ignores
 * holes.
 *
 * If the operator approves the adjusted plan, the force takes two steps. First, each node that has the hole
 * truncates its own log before the damage. The copies may be damaged at different positions, so some logs
 * stay longer than others. Then a later request runs the ordinary force, which picks the most up-to-date of
 * the remaining logs. The plan describes the truncation on one node, so the force may lose less than the plan
 * says.
 */
import type { Unrepaired } from '#protocol/log/repair-truncation';
import type { ForcePlan } from './force';

/** The holes that a master knows of, in its own log and in those of other nodes. Null means no hole. */
export interface KnownHoles {
  readonly unrepaired: Unrepaired | null;
  unrepairedOn(node: string): Unrepaired | null;
}

/**
 * Returns the hole that the force would have to give up, or null if the ordinary plan stands. The master's
 * own hole comes first, and then the hole of the node from which the master fetches.
 */
export function obstacleTo(ordinary: ForcePlan, holes: KnownHoles): Unrepaired | null {
  const namesALog = ordinary.state === 'fetching' || ordinary.state === 'ready';
  // A master can lead with a majority although its log has a hole. The ordinary force is refused then, but
  // the operator still needs a force to give up the hole. So `planWithout` replaces that refusal too.
  if (!namesALog && !isLeading(ordinary)) return null;
  const { unrepaired } = holes;
  if (unrepaired !== null || ordinary.state !== 'fetching') return unrepaired;
  const sourceHole = holes.unrepairedOn(ordinary.from);
  if (sourceHole === null) return null;
  // `sourceHole.lastSeq` is the end of the source's whole log at the time when it reported the hole. Such a
  // report is remembered for a while. If the log to fetch is shorter, the source has truncated it since, and
  // the report is out of date.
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
  // `canRun` says whether the truncated log keeps a configuration under which its node may lead. `undone`
  // lists the operators' changes that the truncation removes, such as trims.
  const { canRun, undone } = hole.cut;
  const damage = `${node} cannot read ${seq > keptSeq ? `entry ${seq}` : `the control record after entry ${seq}`}.`;
  // `trimBefore` is present if a trim before that seq would remove all holes of the node.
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
