/** Describes the routes under `/nodes/<id>/` for `GET /openapi.json`. */
import { z } from 'zod';
import { jsonResponse, type Operation, type Operations } from '#http/openapi/operation';
import { PROBLEM_KINDS } from '#http/problem-kinds';
import { STREAM_PATH } from '#http/reading/query';
import { BACKUP_MEDIA_TYPE } from '#storage/backup/format';
import { FORWARDED } from './forward-route';

const NODE = z.strictObject({ node: z.string().describe('Node id.') });
const NODE_AND_SEQ = NODE.extend({ seq: z.int().min(1).describe('The number of the entry.') });
const LOSE = z.object({ lose: z.string().describe('Names of the nodes, comma-separated.') });

/** A proxied response is left unspecified here. The other node's own OpenAPI document describes it. */
const ANY = {
  content: { 'application/json': z.unknown(), 'application/x-ndjson': z.unknown(), 'text/event-stream': z.string() },
};

function parametersOf(path: string): z.ZodObject {
  if (path.includes(':id')) return NODE.extend({ id: z.string().describe('Node id of the member.') });
  if (path.includes(':name')) return NODE.extend(STREAM_PATH.shape);
  return path.includes(':seq') ? NODE_AND_SEQ : NODE;
}

function forwarded(method: string, path: string): Operation {
  return {
    summary: `${path} of another node`,
    description: 'This node proxies the request, including its query and token.',
    path: parametersOf(path),
    ...(path === '/members/what-if' && { query: LOSE }),
    ...((method === 'post' || method === 'put') && { body: { 'application/json': z.looseObject({}) } }),
    responses: {
      200: { description: 'The answer of that node.', ...ANY },
      201: { description: 'The answer of that node.', ...ANY },
      ...(path === '/backup' && { 200: { description: 'The backup.', content: { [BACKUP_MEDIA_TYPE]: z.string() } } }),
      ...(path === '/members/:id' && { 204: { description: 'The member is removed.' } }),
      304: { description: 'Not modified.' },
    },
    problems: Object.values(PROBLEM_KINDS),
  };
}

const LAUNCHED = z.strictObject({ id: z.string(), state: z.enum(['running', 'paused', 'stopped']) });

function launcherOperation(verb: string): Operation {
  return {
    summary: `${verb} a node`,
    description: 'Where a launcher runs the nodes (CONTROL_URL), as `npm start` does. The body is `{}`.',
    path: NODE,
    body: { 'application/json': z.strictObject({}) },
    responses: { 200: jsonResponse('It is done.', LAUNCHED) },
    problems: [
      PROBLEM_KINDS.notFound,
      PROBLEM_KINDS.requestTimeout,
      PROBLEM_KINDS.tooLarge,
      PROBLEM_KINDS.unsupportedMediaType,
      PROBLEM_KINDS.nodeUnreachable,
    ],
  };
}

export const PEER_OPERATIONS: Operations = {
  ...Object.fromEntries(
    Object.entries(FORWARDED).flatMap(([method, paths]) =>
      paths.map((path) => [`${method.toUpperCase()} /nodes/:node${path}`, forwarded(method, path)]),
    ),
  ),
  'POST /nodes/:node/stop': launcherOperation('Stop'),
  'POST /nodes/:node/start': launcherOperation('Start'),
  'POST /nodes/:node/pause': launcherOperation('Pause'),
  'POST /nodes/:node/resume': launcherOperation('Resume'),
};
