/** A fixed master holds the lock under its second name, and a standby starts during a memory alarm. */
import { eventually } from '../eventually';
import { amqpUrlOf, type Brokers } from './brokers';
import { HOST_FAULTS } from './faults';
import type { Host } from './network';
import { get, type Nodes } from './nodes';

/** host1 has the master, host2 the standby, and host3 the secondary. */
export const FIXED_ROLES = { PROMOTABLE: 'false', SECONDARIES: 'host3' };
const WAIT = { withinMs: 90_000 };

export interface AlarmResult {
  /** The masters that have ever held the lock. */
  readonly lockHolders: readonly Host[];
  readonly depositions: number;
  /** From the standby's /health. */
  readonly warningInAlarm: string;
  readonly warningAfterwards: string;
}

interface MasterHealth {
  readonly status: string;
  readonly broker: { readonly blocked: boolean };
  readonly holder?: string | null;
  readonly warning?: string;
}

export async function playLockAlarm(nodes: Nodes, brokers: Brokers): Promise<AlarmResult> {
  const locksOf = (host: Host) => nodes.logged('broker.session-up').filter(({ node }) => node === host).length;
  await brokers.moveMetadataLeader('host1');
  nodes.start('host1', { AMQP_URL: `${amqpUrlOf('host3')},${amqpUrlOf('host1')}` });
  nodes.start('host3');
  await until('host1', 'leads', ({ status }) => status === 'ok');

  const heal = await HOST_FAULTS['power loss']({ host: 'host3', nodes, brokers });
  await until('host1', 'has the lock on another broker', () => locksOf('host1') > 1);
  await heal();
  await until('host1', 'leads again', ({ status }) => status === 'ok');

  await brokers.setMemoryAlarm('host3', true);
  await until('host1', 'is blocked', ({ broker }) => broker.blocked);
  nodes.start('host2', { STANDBY: 'true' }, 'master');
  const inAlarm = await until('host2', 'is blocked', ({ broker }) => broker.blocked);
  await brokers.setMemoryAlarm('host3', false);
  const hasDecided = ({ holder, warning }: MasterHealth) =>
    (holder === 'host1' && warning === undefined) || nodes.logged('leader.deposed').length > 0;
  const afterwards = await until('host2', 'follows or deposes the master', hasDecided);

  return {
    lockHolders: (['host1', 'host2'] as const).filter((host) => locksOf(host) > 0),
    depositions: nodes.logged('leader.deposed').length,
    warningInAlarm: inAlarm.warning ?? '',
    warningAfterwards: afterwards.warning ?? '',
  };
}

function until(host: Host, what: string, isSo: (health: MasterHealth) => boolean): Promise<MasterHealth> {
  const look = async () => {
    const health = await get<MasterHealth>(host, '/health');
    if (!isSo(health)) throw new Error(JSON.stringify(health));
    return health;
  };
  return eventually(`${host} ${what}`, look, WAIT);
}
