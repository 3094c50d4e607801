/**
 * Checks that all nodes enforce the same grants, for `rlog doctor`. Each node reads its own GRANTS_FILE, and
 * reports a fingerprint of the grants in its health. If the nodes differ, a failover changes what callers may
 * do. It also checks that no node enforces an outdated token file or GRANTS_FILE.
 */

import type { Context } from '#cli/command-line/command';
import { pause } from '#client/transport/retries';
import { CANNOT_RELOAD, WAS_REPLACED } from '#process/file-warnings';
import { findNodes, type SeenNode } from '../nodes';
import type { Finding } from './finding';

/**
 * The pause before the nodes are asked again. Nodes check their file once a second, so they differ for a
 * moment after each change.
 */
const RELOAD_MS = 2_000;
/** Matches a warning about a file whose previous content still applies. It captures the variable and cause. */
const OUTDATED = new RegExp(`(\\w+_TOKEN_FILE|GRANTS_FILE) (${CANNOT_RELOAD}|${WAS_REPLACED})`, 'g');
const REMEDY = 'Give every node the same GRANTS_FILE and tokens.';

/** Judges the grants, and asks the nodes a second time before it reports a fault. */
export async function examineGrants(nodes: readonly SeenNode[], context: Context): Promise<readonly Finding[]> {
  const findings = judgeGrants(nodes);
  if (findings.every(({ result }) => result !== 'fault')) return findings;
  await pause(RELOAD_MS);
  const again = await findNodes(context);
  // A node that does not answer the second time is judged by its first answer, since nothing shows that it
  // has reloaded.
  const answers = again.filter(({ health, denial }) => health !== null || denial !== undefined);
  return judgeGrants(nodes.map((node) => answers.find((answer) => isSameNode(node, answer)) ?? node));
}

function isSameNode(first: SeenNode, second: SeenNode): boolean {
  if (first.name === second.name) return true;
  // A node that refuses the token does not report its name, so it is matched by its URL. A load balancer's
  // URL does not identify a node.
  const hasRefusedToken = (first.denial ?? second.denial) !== undefined;
  return hasRefusedToken && first.url === second.url && !first.isBalanced;
}

/**
 * Compares the nodes' fingerprints. `health.grants` is null on a node without grants. A healthy cluster
 * without grants gets no finding.
 */
export function judgeGrants(nodes: readonly SeenNode[]): readonly Finding[] {
  const answering = nodes.flatMap(({ name, health }) => (health === null ? [] : [{ name, grants: health.grants }]));
  const fingerprints = new Set(answering.map(({ grants }) => grants));
  const findings: Finding[] = [];
  const add = (result: Finding['result'], says: string): number => findings.push({ check: 'grants', result, says });
  if (fingerprints.size > 1) {
    const each = answering.map(({ name, grants }) => `${name} ${grants ?? 'has none'}`);
    add('fault', `The nodes enforce different grants: ${each.join(', ')}. ${REMEDY}`);
  }
  const refusing = nodes.filter(({ denial }) => denial?.status === 401).map(({ name }) => name);
  if (refusing.length > 0 && answering.length > 0)
    add('fault', `This token is refused by ${refusing.join(', ')}, but accepted by other nodes. ${REMEDY}`);
  for (const { name, health } of nodes)
    for (const [, variable, cause] of `${health?.warning}`.matchAll(OUTDATED))
      add(
        'fault',
        cause === WAS_REPLACED
          ? `${variable} was replaced, but ${name} still sees the old file, so a revocation may not apply. Restart ${name}.`
          : `${name} cannot reload ${variable}, so a revocation may not apply. Correct the file.`,
      );
  const [fingerprint] = fingerprints;
  if (findings.length === 0 && fingerprint)
    add('ok', `All nodes${answering.length < nodes.length ? ' that answer' : ''} enforce the grants ${fingerprint}.`);
  return findings;
}
