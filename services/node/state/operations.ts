/** Describes `GET /state` for `GET /openapi.json`. */
import { z } from 'zod';
import { jsonResponse, type Operations } from '#http/openapi/operation';
import { PROBLEM_KINDS } from '#http/problem-kinds';
import { STATE } from './report';
import { STATE_QUERY } from './route';

export const STATE_OPERATIONS: Operations = {
  'GET /state': {
    summary: 'The state of this node, or an event stream of cluster changes',
    description:
      'An event with `whole`, such as the first, replaces all that was known. Any other has what has changed since, ten times a second at most. In an event a node that cannot be read is null, and a report with `role` replaces what was known of its node. `launched` are the nodes that the launcher can stop and start.',
    query: STATE_QUERY,
    responses: {
      200: {
        ...jsonResponse('This node.', STATE),
        content: { 'application/json': STATE, 'text/event-stream': z.string() },
      },
    },
    problems: [PROBLEM_KINDS.overloaded],
  },
};
