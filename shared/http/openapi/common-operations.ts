/**
 * Describes, for the OpenAPI document, the routes that are the same at every node. The routes that read the
 * log are described in shared/http/reading/operations.ts.
 */
import { z } from 'zod';
import { READINESS_QUERY } from '../probe-routes';
import { PROBLEM_KINDS } from '../problem-kinds';
import { jsonResponse, type Operations } from './operation';

const TEXT = z.string();

const EXPLANATION = z
  .strictObject({
    type: z.string(),
    name: z.string(),
    status: z.int(),
    title: z.string(),
    meaning: z.string().describe('What has happened.'),
    stored: z.string().describe('Whether the request has stored anything.'),
    remedy: z.string().describe('What to do next.'),
  })
  .meta({ id: 'Explanation', description: 'The explanation of a problem.' });

const INDEX = z.strictObject({
  role: z.enum(['master', 'secondary']),
  links: z.record(z.string(), z.string()).describe('Paths by name.'),
});

export const COMMON_OPERATIONS: Operations = {
  'GET /': {
    summary: 'The endpoints of this node',
    description: 'Browsers get the console. The page needs no token, but its data does.',
    responses: {
      200: { description: 'Links.', content: { 'application/json': INDEX, 'text/html': TEXT } },
      304: { description: 'Not modified.' },
    },
  },
  'GET /assets/:name': {
    summary: 'A static file of the console or of this page',
    path: z.strictObject({ name: z.string().describe('The name of the file.') }),
    responses: {
      200: {
        description: 'The file.',
        content: { 'text/javascript': TEXT, 'text/css': TEXT, 'image/svg+xml': TEXT, 'text/html': TEXT },
      },
      304: { description: 'Not modified.' },
    },
    problems: [PROBLEM_KINDS.notFound],
  },
  'GET /problems': {
    summary: 'All problems',
    responses: {
      200: {
        description: 'The explanations.',
        content: { 'application/json': z.array(EXPLANATION), 'text/html': TEXT },
      },
    },
  },
  'GET /problems/:name': {
    summary: 'What a problem means',
    description: 'This is the `type` of a problem.',
    path: z.strictObject({ name: z.string().describe('The name of the problem.') }),
    responses: {
      200: { description: 'The explanation.', content: { 'application/json': EXPLANATION, 'text/html': TEXT } },
    },
    problems: [PROBLEM_KINDS.notFound],
  },
  'GET /openapi.json': {
    summary: 'This document',
    responses: { 200: jsonResponse('An OpenAPI 3.1 document.', z.looseObject({ openapi: z.string() })) },
  },
  'GET /docs': {
    summary: 'This document in Swagger UI',
    responses: {
      200: {
        description: 'A page that loads nothing from other hosts, and needs no token.',
        content: { 'text/html': TEXT },
      },
    },
  },
  'GET /metrics': {
    summary: 'Metrics for Prometheus',
    responses: { 200: { description: "Prometheus' text format, 0.0.4.", content: { 'text/plain': TEXT } } },
  },
  'GET /livez': {
    summary: 'Liveness probe',
    responses: {
      200: {
        ...jsonResponse('The process is alive.', z.strictObject({ status: z.literal('ok') })),
        headers: { 'Rlog-Epoch': 'As on reads.', 'Rlog-Stale': 'As on reads.', 'Rlog-Role': 'master or secondary.' },
      },
    },
  },
  'GET /readyz': {
    summary: 'Readiness probe',
    query: READINESS_QUERY,
    description:
      'A master accepts appends; a secondary has caught up. Once all nodes are ready, all are voters of a committed configuration.',
    responses: { 200: jsonResponse('The node is ready.', z.strictObject({ status: z.literal('ready') })) },
    problems: [PROBLEM_KINDS.notReady],
  },
};
