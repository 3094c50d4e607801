/**
 * Finds the nodes of a log, and how each one is: the given ones, the master that they name where it is
 * not among them, and those that the master names.
 */

import type { Health } from '#client/answers';
import { type RefusedError, RlogError } from '#client/errors';
import { urlOf, withoutCredentials } from '#client/transport/address';
import { nodeUrlsField } from '#process/setting-fields';
import type { Context } from './command';
import { EXIT, isDenial, messageOf } from './outcome';
import { masterNamedBy } from './report';

const ANSWER_MS_MAX = 3_000;
const NO_URL = '-';
/** Requests to a given address, to detect a load balancer, and then to meet the nodes behind it. */
const SAMPLES = { detect: 5, enumerate: 32 };

/** A secondary in the health of its master. */
export interface KnownSecondary {
  readonly id: string;
  readonly status: string;
  readonly httpUrl: string | null;
  readonly lag?: number | null;
  readonly queue?: { readonly messages: number };
}

export interface SeenNode {
  /** Its URL, when it did not answer and no other node names it. */
  readonly name: string;
  readonly url: string;
  /** Null: it does not answer. */
  readonly health: Health | null;
  /** Why it does not; '' when it does. */
  readonly trouble: string;
  /** It runs, but has refused the token. */
  readonly denial?: RefusedError;
  /** The URL is a load balancer's, so the next request may reach another node. */
  readonly isBalanced?: boolean;
}

/** Each node once, in the order in which they were given and named. */
export async function findNodes(context: Context): Promise<readonly SeenNode[]> {
  const given = (await Promise.all(context.urls.map((url) => nodesBehind(url, context)))).flat();
  const seen = masterOf(given) === null ? [...given, ...(await mastersNamedBy(given, context))] : given;
  const known = secondariesOf(seen);
  const others = known.filter(({ id, httpUrl }) => !seen.some((node) => isAt(node, id, httpUrl)));
  const members = await Promise.all(
    others.map(({ id, httpUrl }) => (httpUrl === null ? silent(id) : lookFor(id, httpUrl, context))),
  );
  const nodes = [...seen, ...members]
    .map((node) => (node.health === null ? { ...node, name: nameOf(node, known) } : node))
    .filter((node, at, all) => all.findIndex(({ name }) => name === node.name) === at);
  return withoutAliases(nodes, given);
}

/**
 * A dead node cannot say its name, so it may appear twice: under a given URL, and as a member whose
 * address is unknown, wrong or that of another network. Such a URL is taken for a dead member with its
 * port, or else for one that no given URL stands for.
 */
function withoutAliases(nodes: readonly SeenNode[], given: readonly SeenNode[]): readonly SeenNode[] {
  const dead = nodes.filter(({ health }) => health === null);
  const members = dead.filter(({ name, url }) => name !== url);
  const memberOf = new Map<SeenNode, SeenNode>();
  const isFree = (member: SeenNode): boolean =>
    ![...memberOf.values()].includes(member) && !given.some(({ url, health }) => health === null && url === member.url);
  const hasPort = (member: SeenNode, alias: SeenNode): boolean => portOf(member.url) === portOf(alias.url);
  const rules: (typeof hasPort)[] = [(member, alias) => isFree(member) && hasPort(member, alias), isFree, hasPort];
  for (const fits of rules)
    for (const alias of dead.filter((node) => node.name === node.url && !memberOf.has(node))) {
      const member = members.find((each) => fits(each, alias));
      if (member !== undefined) memberOf.set(alias, member);
    }
  return nodes
    .filter((node) => !memberOf.has(node))
    .map((node) => {
      const aliases = dead.filter((alias) => memberOf.get(alias) === node);
      const trouble = [node.trouble.replace(/\.$/, ''), ...aliases.map((alias) => alias.trouble)].join('; ');
      const denial = [node, ...aliases].find((each) => each.denial !== undefined)?.denial;
      return aliases.length === 0 ? node : { ...node, trouble, ...(denial && { denial }) };
    });
}

function portOf(url: string): string | null {
  return URL.canParse(url) ? new URL(url).port : null;
}

/** The exit code if no node has said how it is; null: one has. */
export function exitCodeWithout(nodes: readonly SeenNode[]): number | null {
  if (nodes.some(({ health }) => health !== null)) return null;
  return nodes.some(({ denial }) => denial !== undefined) ? EXIT.refused : EXIT.unreachable;
}

/** For a decision that needs every running node. @throws RefusedError if one has refused the token */
export function requireAccess(nodes: readonly SeenNode[]): readonly SeenNode[] {
  for (const { denial } of nodes) if (denial !== undefined) throw denial;
  return nodes;
}

/** The first that leads the log, or is about to; null: there is none among them. */
export function masterOf(nodes: readonly SeenNode[]): SeenNode | null {
  return nodes.find(({ health }) => health?.role === 'master' && health.status !== 'standby') ?? null;
}

/** The secondaries as the master among the nodes sees them; without one, as one that stands by does. */
export function secondariesOf(nodes: readonly SeenNode[]): readonly KnownSecondary[] {
  const { health } = masterOf(nodes) ?? nodes.find((node) => node.health?.role === 'master') ?? {};
  return (health?.secondaries ?? []) as readonly KnownSecondary[];
}

/** The node at a given address, or all those among which it balances requests. */
async function nodesBehind(url: string, context: Context): Promise<readonly SeenNode[]> {
  const first = await lookAt(url, context, context.names.get(url));
  if (first.health === null || context.names.has(url)) return [first];
  const nodes = new Map([[first.name, first]]);
  for (let count = 1; count < (nodes.size === 1 ? SAMPLES.detect : SAMPLES.enumerate); count += 1) {
    const node = await lookAt(url, context);
    if (node.health === null && node.denial === undefined) break;
    nodes.set(node.name, node);
  }
  if (nodes.size === 1) return [first];
  return bypassBalancer(
    url,
    [...nodes.values()].sort((a, b) => a.name.localeCompare(b.name)),
    context,
  );
}

/** Replaces the balancer's URL for each node that advertises a reachable address of its own. */
async function bypassBalancer(url: string, nodes: readonly SeenNode[], context: Context): Promise<readonly SeenNode[]> {
  const advertised = new Map(secondariesOf(nodes).map(({ id, httpUrl }) => [id, httpUrl]));
  const leader = await masterNamedBy(url, context);
  const name = leader?.node ?? masterOf(nodes)?.name;
  if (leader && name !== undefined) advertised.set(name, leader.httpUrl);
  return Promise.all(
    nodes.map(async (node) => {
      const own = advertised.get(node.name) ?? url;
      const isShared = own === url || [...advertised].some(([id, other]) => id !== node.name && other === own);
      const direct = isShared ? null : await lookFor(node.name, own, context);
      return direct?.health ? direct : { ...node, isBalanced: true };
    }),
  );
}

/** Looks at the masters that are named by these nodes and are not among them. */
async function mastersNamedBy(nodes: readonly SeenNode[], context: Context): Promise<readonly SeenNode[]> {
  const answering = nodes.filter(({ health }) => health !== null);
  const masters = (await Promise.all(answering.map(({ url }) => masterNamedBy(url, context)))).flatMap(
    (each) => each ?? [],
  );
  const names = new Map(masters.map(({ node, httpUrl }) => [httpUrl, node]));
  const others = [...names].filter(([url, name]) => !nodes.some((node) => isAt(node, name ?? url, url)));
  return Promise.all(others.map(([url, name]) => (name === null ? lookAt(url, context) : lookFor(name, url, context))));
}

/** Whether this is the node of that name, or may be, since nothing answers at its address. */
function isAt({ name, url, health }: SeenNode, id: string, httpUrl: string | null): boolean {
  return name === id || (url === httpUrl && health === null);
}

/**
 * Looks at a node where the others say that it is. Another one may answer there: nodes on several
 * machines that lack PUBLIC_URL all say that they are on loopback. In a node's container, PEER_URLS
 * has the addresses that work there.
 */
async function lookFor(id: string, advertised: string, context: Context): Promise<SeenNode> {
  const peers = nodeUrlsField().safeParse(context.host.environment.PEER_URLS).data ?? {};
  const url = new Map(Object.entries(peers)).get(id) ?? advertised;
  const found = await lookAt(url, context, id);
  if (found.health === null || found.name === id) return found;
  const trouble = `its address, ${url}, leads to ${found.name}: set PUBLIC_URL of ${id}, or name all nodes in --url`;
  return { name: id, url, health: null, trouble };
}

/** A node that does not answer has the name by which the master knows its address. */
function nameOf({ name, url }: SeenNode, known: readonly KnownSecondary[]): string {
  return (known.find(({ id }) => id === name) ?? known.find(({ httpUrl }) => httpUrl === url))?.id ?? name;
}

async function silent(name: string): Promise<SeenNode> {
  return { name, url: NO_URL, health: null, trouble: 'the master does not know its address' };
}

async function lookAt(url: string, { connect }: Context, name = url): Promise<SeenNode> {
  if (urlOf(url) === null)
    return {
      name,
      url: withoutCredentials(url),
      health: null,
      trouble: 'its PUBLIC_URL is invalid or has credentials',
    };
  try {
    const health = await connect([url], 0).health({ signal: AbortSignal.timeout(ANSWER_MS_MAX) });
    if (typeof health?.node !== 'string') throw new RlogError(`${url}/health is not answered by a node`, false);
    return { name: health.node, url, health, trouble: '' };
  } catch (error) {
    if (!(error instanceof RlogError)) throw error;
    return { name, url, health: null, trouble: messageOf(error), ...(isDenial(error) && { denial: error }) };
  }
}
