/**
 * Serves `/nodes/<id>/…`, a proxy for some routes of the other nodes. The console needs it, because its page
 * may only call the origin that served it.
 *
 * A request is passed on with its own token and body, to the address in the directory (directory.ts). The
 * response is passed back with its links rewritten (relay.ts).
 */
import type Router from '@koa/router';
import type { Context } from 'koa';
import type { KindLimits } from '#http/concurrency-limit';
import { PROBLEM_KINDS, type Problem, ProblemError } from '#http/problem';
import { readsQuery } from '#http/query';
import { seqParameter } from '#http/reading/entry-route';
import { streamParameter } from '#http/reading/routes';
import { sendRefusal } from '#http/refusal';
import { waitSignal } from '#http/wait-signal';
import type { NodeReport, StateEvent } from '#node/state/report';
import { NAME_PATTERN } from '#protocol/topology';
import { type AskNode, jsonOf, Unanswered, urlAt } from './ask-node';
import type { NodeDirectory } from './directory';
import { passOn, relay, sendUnanswered, takeSlot } from './relay';

/** The routes that the proxy passes on, by method. */
export const FORWARDED = {
  get: [
    '/messages',
    '/messages/:seq',
    '/messages/:seq/replication',
    '/messages/:seq/history',
    '/streams',
    '/streams/:name',
    '/consumers',
    '/members/what-if',
    '/faults',
    '/health',
    '/backup',
  ],
  post: ['/messages', '/members', '/members/transfer'],
  delete: ['/members/:id'],
  put: ['/faults'],
} as const;

export interface ForwardParts {
  readonly ask: AskNode;
  readonly directory: NodeDirectory;
  /** Returns the present state of this node. */
  readonly report: () => NodeReport;
  /** Limits the requests that wait for another node's response. */
  readonly limits: KindLimits;
  /** Aborts when this node stops or changes its role, which ends the waits for other nodes. */
  readonly stopping: AbortSignal;
}

export function addForwardRoutes(router: Router, parts: ForwardParts): void {
  const handlerOf = (path: string) => readsQuery((ctx) => forward(ctx, path, parts));
  for (const path of FORWARDED.get) router.get(`/nodes/:node${path}`, handlerOf(path));
  for (const path of FORWARDED.post) router.post(`/nodes/:node${path}`, handlerOf(path));
  for (const path of FORWARDED.delete) router.delete(`/nodes/:node${path}`, handlerOf(path));
  for (const path of FORWARDED.put) router.put(`/nodes/:node${path}`, handlerOf(path));
}

/** @param template the pattern of the route at the other node */
async function forward(ctx: Context, template: string, parts: ForwardParts): Promise<void> {
  const { directory, ask, stopping } = parts;
  const { node = '' } = ctx.params;
  const path = `${pathOf(ctx, template)}${ctx.search}`;
  if (node === directory.self) return redirectHere(ctx, path);
  const refusal = takeSlot(ctx, template, parts.limits);
  if (refusal !== null) return sendRefusal(ctx, refusal);
  // A transfer to this node changes its role before the former master answers, so that wait must go on.
  const signal = waitSignal(ctx.res, template === '/members/transfer' ? undefined : stopping);
  const url = await find(node, ctx, parts, signal);
  if (url === null) return sendRefusal(ctx, unknownNode(node, directory));
  // A read names no log, because the console also shows the entries of a member that holds a foreign log.
  const log = ctx.method === 'GET' || ctx.method === 'HEAD' ? null : parts.report().log;
  const relayed = await relay(ctx, { ask, url: urlAt(url, path), log, signal });
  if (!(relayed instanceof Unanswered)) return passOn(ctx, relayed, (link) => proxiedLinkOf(link, node, directory));
  const unreachable = { kind: PROBLEM_KINDS.nodeUnreachable, detail: `${node} does not answer: ${relayed.message}` };
  return sendUnanswered(ctx, relayed, stopping.aborted ? STOPPING : unreachable);
}

/**
 * Fills in the parameters of `template`. Each value is validated, because `..` would lead to another path.
 */
function pathOf(ctx: Context, template: string): string {
  return template
    .replace(':seq', () => String(seqParameter(ctx.params.seq)))
    .replace(':name', () => streamParameter(ctx.params.name))
    .replace(':id', () => memberParameter(ctx.params.id ?? ''));
}

function memberParameter(id: string): string {
  if (NAME_PATTERN.test(id)) return id;
  throw new ProblemError({ kind: PROBLEM_KINDS.notFound, detail: `${JSON.stringify(id)} is not a node id` });
}

/** Redirects a request that names this node to the same path without the `/nodes/<id>` prefix. */
function redirectHere(ctx: Context, path: string): void {
  ctx.set('Location', path);
  ctx.status = 307;
  ctx.body = '';
}

/**
 * Resolves with the URL of `node`, or with null if it is unknown. If the directory lacks the URL, the master
 * is asked for its report.
 */
async function find(
  node: string,
  ctx: Context,
  { directory, report, ask }: ForwardParts,
  signal: AbortSignal,
): Promise<string | null> {
  const own = report();
  directory.learn(own);
  const known = directory.urlOf(node);
  if (known !== null || own.leader === null || own.leader.node === directory.self) return known;
  const httpUrl = directory.urlOf(own.leader.node) ?? own.leader.httpUrl;
  const leader = await reportOf({ ...own.leader, httpUrl }, ctx.headers.authorization, { ask, signal }).catch(
    () => null,
  );
  if (leader !== null) directory.learn(leader);
  return directory.urlOf(node);
}

async function reportOf(
  { node, httpUrl }: { readonly node: string; readonly httpUrl: string },
  authorization: string | undefined,
  { ask, signal }: { readonly ask: AskNode; readonly signal: AbortSignal },
): Promise<NodeReport | null> {
  const headers = { accept: 'application/json', ...(authorization !== undefined && { authorization }) };
  const response = await ask(urlAt(httpUrl, '/state'), { headers, signal });
  const state = (await jsonOf(response)) as StateEvent;
  return response.statusCode === 200 ? ((state.nodes[node] ?? null) as NodeReport | null) : null;
}

/**
 * Rewrites a link in the response of `node`, so that the client can follow it through this node. Returns null
 * if the link leads to no known node. `routeAt` removes the base path of a node's PUBLIC_URL from the link.
 */
function proxiedLinkOf(location: string, node: string, directory: NodeDirectory): string | null {
  if (location.startsWith('/')) return `/nodes/${node}${directory.routeAt(node, location)}`;
  const { pathname, search } = new URL(location);
  const other = directory.nodeAt(location);
  if (other === null) return null;
  const path = directory.routeAt(other, pathname + search);
  return other === directory.self ? path : `/nodes/${other}${path}`;
}

function unknownNode(node: string, { self, nodes }: NodeDirectory): Problem {
  const known = [self, ...nodes].join(', ');
  return { kind: PROBLEM_KINDS.notFound, detail: `no address is known for node ${node}; known nodes: ${known}` };
}

const STOPPING: Problem = {
  kind: PROBLEM_KINDS.shuttingDown,
  detail: 'this node is shutting down; retry at another node',
};
