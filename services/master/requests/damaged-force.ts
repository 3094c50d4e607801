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

/** An approval with this id matches no plan, so the force is refused as `plan-changed`. */
const NO_PLAN_ID = 'none';

const SEARCHING: ForcePlan = {
  state: 'listening',
  from: null,
  detail: 'The nodes look for an intact copy once more. Without one, they set aside their logs from the damage on.',
};

/**
 * Wraps `intact`, which plans and runs the *ordinary* force: the one that ignores holes.
 *
 * A *plan* says what a force would do now, and a force is carried out only if its plan is `ready`. Before
 * that, the master is `listening` for other nodes, or `fetching` the best log from one of them. `approved` is
 * the id of the plan that the operator has agreed to, and `ifApproved` refuses a plan with another id.
 *
 * With `begin === 'new'`, the force bootstraps a log instead of continuing one, so no hole is in its way.
 */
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
        const newObstacle = result.state === 'refused' ? obstacleTo(result, node.repairer) : null;
        return newObstacle === null ? result : ifApproved(planWithout(newObstacle, result), NO_PLAN_ID);
      }
      const plan = ifApproved(planWithout(obstacle, ordinary), approved);
      if (plan.state !== 'ready') return plan;
      // A master that makes no progress releases the lock, so that another master can try. This master must
      // keep the lock until the operator asks again, and the request below makes it do so for a while.
      //
      // That request is not meant to force anything. `NO_PLAN_ID` matches no plan, and a plan that is still
      // `fetching` is only *prepared* (../core/forced-recovery.ts). If too few nodes report the log to fetch,
      // a blank master needs that preparation to adopt the log's identity.
      await intact.force(begin, ordinary.state === 'fetching' ? ordinary.plan : NO_PLAN_ID);
      node.abandon(obstacle.index);
      return SEARCHING;
    },
  };
}
