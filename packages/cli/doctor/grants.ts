/** Judges whether all nodes enforce the same grants. After a failover, those of the new master count. */
import { pause } from '#client/transport/retries';
import type { Context } from '../command';
import { findNodes, type SeenNode } from '../nodes';
import type { Finding } from './finding';

/** Nodes look at their file once a second, so they differ for a moment after each change. */
const RELOAD_MS = 2_000;

/** Asks the nodes again if they differ. There is no finding if none has grants. */
export async function examineGrants(nodes: readonly SeenNode[], context: Context): Promise<readonly Finding[]> {
  const findings = judgeGrants(nodes);
  if (findings.every(({ result }) => result !== 'fault')) return findings;
  await pause(RELOAD_MS);
  const again = await findNodes(context);
  // A node that has fallen silent has not caught up.
  return judgeGrants(
    nodes.map((node) => again.find(({ name, health }) => name === node.name && health !== null) ?? node),
  );
}

export function judgeGrants(nodes: readonly SeenNode[]): readonly Finding[] {
  const answering = nodes.flatMap(({ name, health }) => (health === null ? [] : [{ name, grants: health.grants }]));
  const outdated = answering.filter(({ grants }) => grants === undefined).map(({ name }) => name);
  const telling = answering.filter(({ grants }) => grants !== undefined);
  const fingerprints = new Set(telling.map(({ grants }) => grants));
  const findings: Finding[] = [];
  const add = (result: Finding['result'], says: string): number => findings.push({ check: 'grants', result, says });
  if (fingerprints.size > 1) {
    const each = telling.map(({ name, grants }) => `${name} ${grants ?? 'has none'}`);
    add(
      'fault',
      `The nodes enforce different grants: ${each.join(', ')}. Give all the same GRANTS_FILE and API_TOKEN.`,
    );
  }
  if (outdated.length > 0)
    add('warning', `The grants of ${outdated.join(', ')} are not checked: releases up to 0.7.0 do not report them.`);
  const [fingerprint] = fingerprints;
  if (findings.length === 0 && fingerprint)
    add('ok', `All nodes${answering.length < nodes.length ? ' that answer' : ''} enforce the grants ${fingerprint}.`);
  return findings;
}
