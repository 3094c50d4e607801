/**
 * Adds a first step to a force whose log has a hole, here or on the node that it is fetched from. Each node with
 * that hole asks all others once more, and then sets aside its log from there (`#protocol/log/repair`). The
 * ordinary force follows. Nothing is remembered, so a lost order or a restart only repeats the step.
 */
import { type ForcePlan, ifApproved } from '../core/election/force';
import { type KnownHoles, obstacleTo, planWithout } from '../core/election/force-damage';
import type { MasterPort } from '../ports';

type Forcing = Pick<MasterPort, 'forcePlan' | 'force'>;

interface RepairingNode {
  readonly repairer: KnownHoles;
  abandon(index: number): void;
}

const SEARCHING: ForcePlan = {
  state: 'listening',
  from: null,
  detail: 'The nodes look for an intact copy once more. Without one, they set aside their logs from the damage on.',
};

export function withDamage(intact: Forcing, node: RepairingNode): Forcing {
  return {
    async forcePlan(begin) {
      const plan = await intact.forcePlan(begin);
      const obstacle = begin === 'new' ? null : obstacleTo(plan, node.repairer);
      return obstacle === null ? plan : planWithout(obstacle, plan);
    },
    async force(begin, approved) {
      if (begin === 'new') return intact.force(begin, approved);
      const ordinary = await intact.forcePlan(begin);
      const obstacle = obstacleTo(ordinary, node.repairer);
      if (obstacle === null) {
        const result = await intact.force(begin, approved);
        // While the order waited, this node may have been elected with its hole.
        const late = result.state === 'refused' ? obstacleTo(result, node.repairer) : null;
        return late === null ? result : ifApproved(planWithout(late, result), 'none');
      }
      const plan = ifApproved(planWithout(obstacle, ordinary), approved);
      if (plan.state !== 'ready') return plan;
      // Either keeps the lock. The first also lets a blank master adopt the log, and neither forces anything.
      await intact.force(begin, ordinary.state === 'fetching' ? ordinary.plan : 'none');
      node.abandon(obstacle.index);
      return SEARCHING;
    },
  };
}
