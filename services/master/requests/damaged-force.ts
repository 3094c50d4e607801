/**
 * Adds a first step to a force whose log has a hole: damaged records for which no copy was found. The hole
 * may be on this node, or on the node from which this one fetches the log.
 *
 * In that step, the master orders the nodes to abandon the hole. Each node that has it asks all others for a
 * copy once more, and then sets aside its log from the hole on (`#protocol/log/repair`). A later request then
 * runs the ordinary force. This file keeps no state, so after a lost order or a restart the step is simply
 * repeated.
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

/** Wraps `intact`, which plans and runs the force of a log without holes. */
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
        // This node may have been elected despite its hole while the request waited. The ordinary force is
        // then refused, and the operator gets a `plan-changed` refusal that describes the plan for the hole.
        // `none` is an id that matches no plan.
        const late = result.state === 'refused' ? obstacleTo(result, node.repairer) : null;
        return late === null ? result : ifApproved(planWithout(late, result), 'none');
      }
      const plan = ifApproved(planWithout(obstacle, ordinary), approved);
      if (plan.state !== 'ready') return plan;
      // This call forces nothing, because a `fetching` plan is not ready and `none` matches no plan. It makes
      // the master keep the lock. Approving the `fetching` plan also lets a blank master adopt the log.
      await intact.force(begin, ordinary.state === 'fetching' ? ordinary.plan : 'none');
      node.abandon(obstacle.index);
      return SEARCHING;
    },
  };
}
