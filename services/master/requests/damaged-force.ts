/**
 * Keeps the plan of a force true on a node with damaged records. A force makes this node the only voter, so
 * no other can supply them. The node therefore keeps only its intact prefix first, and the operator approves
 * the plan that results.
 */
import type { LogStore } from '#storage/log-store';
import { damagedFault } from '#storage/storage-fault';
import { type ForcePlan, ifApproved } from '../core/election/force';
import type { MasterPort } from '../ports';

type Forcing = Pick<MasterPort, 'forcePlan' | 'force'>;

interface DamagedNode {
  readonly store: Pick<LogStore, 'damage' | 'losses' | 'renew'>;
  readonly restart: (error: unknown) => void;
}

const SETTING_ASIDE: ForcePlan = {
  state: 'listening',
  from: null,
  detail: 'This node sets aside its log from the damaged entry on.',
};

export function withDamage(intact: Forcing, { store, restart }: DamagedNode): Forcing {
  const isDamaged = (): boolean => store.damage.holes.length > 0;
  const forcePlan = (begin: 'best' | 'new'): ForcePlan => {
    const plan = intact.forcePlan(begin);
    if (plan.state !== 'ready' || !isDamaged()) return plan;
    const warning = `But ${store.losses[0]}. A force first sets aside the log from there on, and then makes a new plan.`;
    return { ...plan, plan: `${plan.plan}:damaged`, detail: `${plan.detail} ${warning}` };
  };
  return {
    forcePlan,
    async force(begin, approved) {
      if (!isDamaged()) return intact.force(begin, approved);
      const plan = ifApproved(forcePlan(begin), approved);
      if (plan.state !== 'ready') return plan;
      const why = 'the log is forced, and no other voter has supplied its damaged records';
      await store.renew(why);
      restart(damagedFault(why));
      return SETTING_ASIDE;
    },
  };
}
