/** Starts the network and the brokers, which all logs in a sandbox share. */
import { Brokers } from './brokers';
import { createNetwork, HOSTS } from './network';
import type { Deployment } from './nodes';
import type { Folders } from './sandbox/sandbox';

export async function deploy(folders: Folders, dist: string): Promise<Deployment> {
  await createNetwork(folders.scratch);
  const brokers = new Brokers(folders);
  await Promise.all(HOSTS.map((host) => brokers.start(host)));
  const version = await brokers.version();
  if (!(Number.parseInt(version, 10) >= 4)) throw new Error(`RabbitMQ 4 is needed, and this is ${version}`);
  await brokers.moveMetadataLeader('host1');
  return { brokers, folders, dist };
}

/** A log name, and so a folder name, from a number and some words. */
export function logNameOf(...parts: readonly (string | number)[]): string {
  return parts.join('-').replace(/[^A-Za-z0-9]+/g, '-');
}
