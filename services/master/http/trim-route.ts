/** Serves `POST /log/trim`, which deletes the start of the log on all nodes. */
import type Router from '@koa/router';
import { z } from 'zod';
import type { BodyBounds } from '#http/body/raw';
import { createSmallBodyReader } from '#http/body/small-json';
import type { KindLimits } from '#http/concurrency-limit';
import { invalidRequest, PROBLEM_KINDS, type Problem, sendProblem } from '#http/problem';
import { parseBody, requestFaults } from '#http/request-faults';
import { refusedProblem } from '../appends/answer';
import type { Trim } from '../core/events';
import type { MasterPort } from '../ports';

/** The body of `POST /log/trim`. */
export const TRIM = z.strictObject(
  {
    before: z
      .int({ error: 'must be a whole number of 1 or more' })
      .min(1, 'must be a whole number of 1 or more')
      .describe('Seq of the first entry that is kept.'),
    purge: z
      .boolean({ error: 'must be true or false' })
      .optional()
      .describe('Also remove the bytes of the trimmed entries from the folder of every member.'),
  },
  { error: 'must be a JSON object with the seq of the first entry that is kept' },
);

export function addTrimRoute(
  router: Router,
  { master, waits, bounds }: { readonly master: MasterPort; readonly waits: KindLimits; readonly bounds: BodyBounds },
): void {
  const readBody = createSmallBodyReader(bounds);
  router.post('/log/trim', async (ctx) => {
    const body = await readBody(ctx);
    if ('problem' in body) return sendProblem(ctx, body.problem);
    const request = parseBody(TRIM, body.value);
    if (!request.success) return sendProblem(ctx, invalidRequest(requestFaults(request.error, TRIM)));
    const { before, purge = false } = request.data;
    const trim = await waits.of('trims wait').within(() => master.trim(before, { purge }));
    if (trim.outcome === 'done') ctx.body = { first: trim.first, ...(purge && { purged: true }) };
    else sendProblem(ctx, problemOf(trim, before, master));
    return undefined;
  });
}

function problemOf(trim: Exclude<Trim, { readonly outcome: 'done' }>, before: number, master: MasterPort): Problem {
  if (trim.outcome === 'refused') return refusedProblem(trim);
  if (trim.outcome === 'not-purged') {
    const { first, nodes } = trim;
    const detail = `the log begins with entry ${first}, but the purge is not confirmed by ${nodes.join(', ')}. A node purges when it is back and has caught up, unless its /health names damage that blocks it`;
    return { kind: PROBLEM_KINDS.notPurged, detail, members: { first, nodes } };
  }
  if (trim.outcome === 'not-committed') {
    const { commit } = trim;
    const detail = `entry ${before - 1} is not committed: entries up to ${commit} can be trimmed`;
    return { kind: PROBLEM_KINDS.notTrimmable, detail, members: { commit } };
  }
  if (trim.outcome === 'not-published') {
    const detail = `entry ${before - 1} is not in the stream of committed entries yet, which ends with ${trim.published}`;
    return { kind: PROBLEM_KINDS.notTrimmable, detail };
  }
  if (trim.outcome === 'without-quorum') {
    const detail = 'with QUORUM_APPEND=false no entry is known to be safe, so none can be trimmed';
    return { kind: PROBLEM_KINDS.notTrimmable, detail };
  }
  const { nodes } = trim;
  return { kind: PROBLEM_KINDS.notTrimmable, detail: describeUnable(nodes, master), members: { nodes } };
}

/**
 * A member that is down gets different advice, because it may only have had no chance to say what it
 * supports.
 */
function describeUnable(nodes: readonly string[], master: MasterPort): string {
  const members = master.members();
  const down = nodes.filter((node) => members.some(({ id, status }) => id === node && status !== 'Healthy'));
  const up = nodes.filter((node) => !down.includes(node));
  const sentences = down.map(
    (node) =>
      `${node} is down, and has not told this master that it supports trimming: start it, or remove it (rlog members remove ${node})`,
  );
  if (up.length > 0)
    sentences.push(`${up.join(', ')}: not known to support trimming. Each node must have a disk store`);
  return sentences.join('. ');
}
