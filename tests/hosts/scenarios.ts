/** The part of the host tests that runs inside the sandbox. */

import { join } from 'node:path';
import { ROOT } from '#tools/build';
import { eventually } from '../support/eventually';
import { deploy, logNameOf } from '../support/hosts/deployment';
import { type Fault, HOST_FAULTS, type HostFault } from '../support/hosts/faults';
import { type AlarmResult, FIXED_ROLES, playLockAlarm } from '../support/hosts/lock-alarm';
import type { Host } from '../support/hosts/network';
import { type Deployment, Nodes, type Settings } from '../support/hosts/nodes';
import { type Outage, type OutageResult, playOutage } from '../support/hosts/outage';
import type { Folders } from '../support/hosts/sandbox/sandbox';

export interface Scenario extends Omit<Outage, 'fault'> {
  readonly fault: HostFault;
  readonly settings?: Settings;
  /** This host is restarted right before the fault, so its node has yet to return to its home broker. */
  readonly restarted?: Host;
}

let deployment: Deployment;
let nodes: Nodes | undefined;
let played = 0;

export async function start(folders: Folders): Promise<void> {
  deployment = await deploy(folders, join(ROOT, 'dist'));
}

/** Replaces the log of the previous scenario. */
export async function play({ fault, settings, restarted, ...outage }: Scenario): Promise<OutageResult> {
  await nodes?.remove();
  played += 1;
  nodes = new Nodes(deployment, logNameOf(played, fault, outage.host, 'master', outage.master), settings);
  const inject: Fault = async (target) => {
    if (restarted !== undefined) await HOST_FAULTS['kill -9']({ ...target, host: restarted }).then((heal) => heal());
    return HOST_FAULTS[fault](target);
  };
  return playOutage(nodes, deployment.brokers, { ...outage, fault: inject });
}

/** Replaces the log of the previous scenario. */
export async function raiseAlarmBesideFallback(settings: Settings): Promise<AlarmResult> {
  await nodes?.remove();
  played += 1;
  nodes = new Nodes(deployment, logNameOf(played, 'alarm'), { ...FIXED_ROLES, ...settings });
  return playLockAlarm(nodes, deployment.brokers);
}

/** Publishes to the append queue, and resolves with the ids in the committed stream once it has this one. */
export function appendOverAmqp(host: Host, id: string): Promise<string[]> {
  if (nodes === undefined) throw new Error('no scenario was played');
  const { appendsQueue, committedStream } = nodes.topology;
  return deployment.brokers.use(host, async (channel) => {
    channel.sendToQueue(appendsQueue, Buffer.from('over AMQP'), { messageId: id, persistent: true });
    await channel.waitForConfirms();
    const ids: string[] = [];
    await channel.prefetch(100);
    await channel.consume(
      committedStream,
      (delivery) => {
        if (delivery === null) return;
        ids.push(String(delivery.properties.messageId));
        channel.ack(delivery);
      },
      { arguments: { 'x-stream-offset': 'first' } },
    );
    const look = () => {
      if (!ids.includes(id)) throw new Error(`it has ${ids.length} other messages`);
      return ids;
    };
    return eventually(`the committed stream has ${id}`, look, { withinMs: 90_000 });
  });
}
