/**
 * Discovers the nodes of a log and fetches the health of each, for commands such as `rlog status`,
 * `rlog doctor` and `rlog verify`.
 *
 * The search begins at the *given* URLs, which the user or the launcher has supplied. A given URL may be a
 * load balancer with several nodes behind it. If no master answers there, the search adds the master that
 * those nodes name. Finally it adds the members that the master lists.
 */

import type { Health } from '#client/answers';
import { type RefusedError, RlogError } from '#client/errors';
import { urlOf, withoutCredentials } from '#client/transport/address';
import { nodeUrlsField } from '#process/setting-fields';
import type { Context } from '../command-line/command';
import { EXIT, isDenial, messageOf } from '../io/outcome';
import { masterNamedBy } from './report';

const ANSWER_MS_MAX = 3_000;
const NO_URL = '-';
/**
 * The most health requests that are sent to a given URL. If the first `detect` answers all come from the same
 * node, the URL is taken to be that node's own. Otherwise it is a load balancer, and gets up to `enumerate`
 * requests to find the nodes behind it.
 */
const SAMPLES = { detect: 5, enumerate: 32 };

/** A secondary as its master's `/health` describes it. */
export interface KnownSecondary {
  readonly id: string;
  readonly status: string;
  readonly httpUrl: string | null;
  readonly lag?: number | null;
  readonly queue?: { readonly messages: number };
}

export interface SeenNode {
  /**
   * The node's name. The URL stands in for the name if the node did not answer and no other source names it.
   */
  readonly name: string;
  readonly url: string;
  /** The node's health, or null if it could not be fetched. */
  readonly health: Health | null;
  /** The reason why `health` is null, or '' if it is not null. */
  readonly trouble: string;
  /** The refusal of a node that is running but has not accepted the token. */
  readonly denial?: RefusedError;
  /** The URL is a load balancer's, so the next request may reach another node. */
  readonly isBalanced?: boolean;
}

/** Returns each node once, in the order in which the nodes were given or discovered. */
export async function findNodes(context: Context): Promise<readonly SeenNode[]> {
  const given = (await Promise.all(context.urls.map((url) => nodesBehind(url, context)))).flat();
  const seen = masterOf(given) === null ? [...given, ...(await mastersNamedBy(given, context))] : given;
  const listed = secondariesOf(seen);
  const unseen = listed.filter(({ id, httpUrl }) => !seen.some((node) => isSameNode(node, id, httpUrl)));
  const members = await Promise.all(
    unseen.map(({ id, httpUrl }) => (httpUrl === null ? withoutAddress(id) : fetchNamedNode(id, httpUrl, context))),
  );
  const nodes = [...seen, ...members.map((member) => ifOfLog(member, logOfMember(member.name, seen)))]
    .map((node) => (node.health === null ? { ...node, name: nameOf(node, listed) } : node))
    .filter((node, at, all) => all.findIndex(({ name }) => name === node.name) === at);
  return withoutAliases(nodes, given);
}

/**
 * Returns the node if it holds the expected log or none, and otherwise reports it without a health. Logs
 * commonly share their node names and loopback addresses, so an advertised address may lead to a namesake in
 * another log, on which no command may act.
 * @param expected the id of the log, or null if it is unknown
 */
function ifOfLog(node: SeenNode, expected: string | null): SeenNode {
  const { name, url, health } = node;
  const log = logIn(health);
  if (log === null || expected === null || log === expected) return node;
  const trouble = `its address, ${url}, leads to the log ${log} instead of ${expected}: set PUBLIC_URL of ${name}, or name all nodes in --url`;
  return { name, url, health: null, trouble };
}

/** Returns the log that the master says a member holds: its own, unless it lists the member as foreign. */
function logOfMember(id: string, nodes: readonly SeenNode[]): string | null {
  const health = listingMasterOf(nodes);
  const foreign = (health?.foreign ?? []) as readonly { readonly id: string; readonly log: string | null }[];
  return foreign.find((each) => each.id === id)?.log ?? logIn(health);
}

function logIn(health: Health | null): string | null {
  return typeof health?.log === 'string' ? health.log : null;
}

/**
 * Merges the two appearances of a dead node into one.
 *
 * A dead node cannot report its name. It may therefore appear both under a given URL (an *alias*), and as a
 * member whose advertised address is unknown, wrong or on another network. Each alias is attributed to a dead
 * member by the first of these rules that finds one:
 *
 * 1. The member is free and has the same port as the alias.
 * 2. The member is free.
 * 3. The member has the same port.
 *
 * A member is *free* if it has no alias yet and its address is not a given URL that failed to answer.
 */
function withoutAliases(nodes: readonly SeenNode[], given: readonly SeenNode[]): readonly SeenNode[] {
  const dead = nodes.filter(({ health }) => health === null);
  // An alias has its URL in place of a name, whereas a member has a real name.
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

/** Returns the exit code for the case that no node has reported its health, or null if some node has. */
export function exitCodeIfNoneAnswers(nodes: readonly SeenNode[]): number | null {
  if (nodes.some(({ health }) => health !== null)) return null;
  return nodes.some(({ denial }) => denial !== undefined) ? EXIT.refused : EXIT.unreachable;
}

/**
 * Returns the nodes unchanged, for a decision that needs the health of every running node.
 * @throws RefusedError if a node has refused the token
 */
export function requireAccess(nodes: readonly SeenNode[]): readonly SeenNode[] {
  for (const { denial } of nodes) if (denial !== undefined) throw denial;
  return nodes;
}

/**
 * Returns the first node that leads the log or is trying to, or null if there is none. A standby does not
 * count.
 */
export function masterOf(nodes: readonly SeenNode[]): SeenNode | null {
  return nodes.find(({ health }) => health?.role === 'master' && health.status !== 'standby') ?? null;
}

/**
 * Returns the secondaries that the master lists. If there is no master among the nodes, a standby's list is
 * used.
 */
export function secondariesOf(nodes: readonly SeenNode[]): readonly KnownSecondary[] {
  return (listingMasterOf(nodes)?.secondaries ?? []) as readonly KnownSecondary[];
}

function listingMasterOf(nodes: readonly SeenNode[]): Health | null {
  return (masterOf(nodes) ?? nodes.find((node) => node.health?.role === 'master'))?.health ?? null;
}

/** Returns whether the URL leads to one node, and that node does not lead the log. */
export async function isSecondaryAt(url: string, context: Context): Promise<boolean> {
  const first = await fetchNodeAt(url, context);
  if (first.health === null || masterOf([first]) !== null) return false;
  return (await nodesBehind(url, context)).every(({ name }) => name === first.name);
}

/** Returns the node at a given URL, or all the nodes that were met there if the URL is a load balancer. */
async function nodesBehind(url: string, context: Context): Promise<readonly SeenNode[]> {
  const first = await fetchNodeAt(url, context, context.names.get(url));
  // `names` has the URLs of a local cluster's nodes, which are not load balancers.
  if (first.health === null || context.names.has(url)) return [first];
  const nodes = new Map([[first.name, first]]);
  for (let count = 1; count < (nodes.size === 1 ? SAMPLES.detect : SAMPLES.enumerate); count += 1) {
    const node = await fetchNodeAt(url, context);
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
      const direct = isShared ? null : ifOfLog(await fetchNamedNode(node.name, own, context), logIn(node.health));
      return direct?.health ? direct : { ...node, isBalanced: true };
    }),
  );
}

/** Fetches the health of each master that these nodes name and that is not among them. */
async function mastersNamedBy(nodes: readonly SeenNode[], context: Context): Promise<readonly SeenNode[]> {
  const answering = nodes.filter(({ health }) => health !== null);
  const named = await Promise.all(
    answering.map(async ({ url, health }) => {
      const master = await masterNamedBy(url, context);
      return master === null ? [] : [[master.httpUrl, { name: master.node, log: logIn(health) }] as const];
    }),
  );
  const others = [...new Map(named.flat())].filter(
    ([url, { name }]) => !nodes.some((node) => isSameNode(node, name ?? url, url)),
  );
  return Promise.all(
    others.map(async ([url, { name, log }]) =>
      ifOfLog(await (name === null ? fetchNodeAt(url, context) : fetchNamedNode(name, url, context)), log),
    ),
  );
}

/**
 * Returns whether a node that was already seen is the node `id`. A silent node cannot report its name, so it
 * also matches if its URL is `httpUrl`.
 */
function isSameNode({ name, url, health }: SeenNode, id: string, httpUrl: string | null): boolean {
  return name === id || (url === httpUrl && health === null);
}

/**
 * Fetches the health of the node `id` at its advertised address, or at its address in PEER_URLS if there is
 * one. Inside a node's container, PEER_URLS has the addresses that work from there.
 *
 * Another node may answer instead, because nodes on different machines all advertise a loopback address if
 * they lack PUBLIC_URL. The node `id` is then reported without a health.
 */
async function fetchNamedNode(id: string, advertised: string, context: Context): Promise<SeenNode> {
  const peers = nodeUrlsField().safeParse(context.host.environment.PEER_URLS).data ?? {};
  const url = new Map(Object.entries(peers)).get(id) ?? advertised;
  const found = await fetchNodeAt(url, context, id);
  if (found.health === null || found.name === id) return found;
  const trouble = `its address, ${url}, leads to ${found.name}: set PUBLIC_URL of ${id}, or name all nodes in --url`;
  return { name: id, url, health: null, trouble };
}

/**
 * Returns the name of a silent node. If only its URL is known, the name is looked up in the master's list of
 * secondaries.
 */
function nameOf({ name, url }: SeenNode, known: readonly KnownSecondary[]): string {
  return (known.find(({ id }) => id === name) ?? known.find(({ httpUrl }) => httpUrl === url))?.id ?? name;
}

/** Describes a member that cannot be asked, because the master does not know its address. */
async function withoutAddress(name: string): Promise<SeenNode> {
  return { name, url: NO_URL, health: null, trouble: 'the master does not know its address' };
}

/** Fetches the health of whichever node answers at `url`. `name` is used if the request fails. */
async function fetchNodeAt(url: string, { connect }: Context, name = url): Promise<SeenNode> {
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
