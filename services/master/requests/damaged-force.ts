/**
 * Adds a first step to a force whose log has a hole, here or on the node that it is fetched from. Each node with
 * that hole asks all others once more, and then sets aside its log from there (`#protocol/log/repair`). The
 * ordinary force follows. Nothing is remembered, so a lost order or a restart only repeats the step.
 */
import type { Repairer, Unrepaired } from '#node/repairer';
import { type ForcePlan, ifApproved } from '../core/election/force';
import type { MasterPort } from '../ports';

type Forcing = Pick<MasterPort, 'forcePlan' | 'force'>;

interface RepairingNode {
  readonly repairer: Pick<Repairer, 'unrepaired' | 'unrepairedOn'>;
  abandon(index: number): void;
}

const SEARCHING: ForcePlan = {
  state: 'listening',
  from: null,
  detail: 'The nodes look for an intact copy once more. Without one, they set aside their logs from the damage on.',
};

export function withDamage(intact: Forcing, node: RepairingNode): Forcing {
  const obstacleTo = (plan: ForcePlan, begin: 'best' | 'new'): Unrepaired | null => {
    const isLeading = plan.state === 'refused' && plan.problem === 'not-recovering';
    if (begin === 'new' || !('plan' in plan || isLeading)) return null;
    const { unrepaired } = node.repairer;
    if (unrepaired !== null || plan.state !== 'fetching') return unrepaired;
    const ofSource = node.repairer.unrepairedOn(plan.from);
    return ofSource !== null && plan.lastSeq >= ofSource.lastSeq ? ofSource : null;
  };
  return {
    forcePlan(begin) {
      const plan = intact.forcePlan(begin);
      const obstacle = obstacleTo(plan, begin);
      return obstacle === null ? plan : planWithout(obstacle);
    },
    async force(begin, approved) {
      const ordinary = intact.forcePlan(begin);
      const obstacle = obstacleTo(ordinary, begin);
      if (obstacle === null) {
        const result = await intact.force(begin, approved);
        // While the order waited, this node may have been elected with its hole.
        const late = result.state === 'refused' ? obstacleTo(result, begin) : null;
        return late === null ? result : ifApproved(planWithout(late), 'none');
      }
      const plan = ifApproved(planWithout(obstacle), approved);
      if (plan.state !== 'ready') return plan;
      // Either keeps the lock. The first also lets a blank master adopt the log, and neither forces anything.
      await intact.force(begin, ordinary.state === 'fetching' ? ordinary.plan : 'none');
      node.abandon(obstacle.index);
      return SEARCHING;
    },
  };
}

function planWithout({ node, seq, keptSeq, lastSeq }: Unrepaired): ForcePlan {
  const damaged = seq > keptSeq ? `entry ${seq}` : `the control record after entry ${seq}`;
  const lost = lastSeq > keptSeq ? `entries ${keptSeq + 1} to ${lastSeq}` : `the records after entry ${keptSeq}`;
  const detail = `${node} cannot read ${damaged}. Unless a reachable node has a copy, a force gives up ${lost} and any later ones. The intact ones stay in a set-aside folder, and rlog inspect --entries prints them.`;
  return { state: 'ready', plan: `damaged:${keptSeq}`, from: node, lastSeq: keptSeq, detail };
}
