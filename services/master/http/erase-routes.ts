/**
 * Serves `POST /log/erase`, which blanks entries on all members, and `GET /log/erase`, which waits for them.
 * ../erasure/ plans an erasure. Both routes answer 200 only once every member has finished. They first have a
 * majority confirm this master, because a former master may not know the newest erasure.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type Router from '@koa/router';
import type { Context } from 'koa';
import { z } from 'zod';
import { parseJsonBody, readJsonBytes } from '#http/body/json';
import type { BodyBounds } from '#http/body/raw';
import { ConcurrencyLimit, type KindLimits } from '#http/concurrency-limit';
import { invalidRequest, PROBLEM_KINDS, type Problem, ProblemError } from '#http/problem';
import { parseQuery, queryIn, readsQuery, wholeNumber } from '#http/query';
import { waitSignal } from '#http/wait-signal';
import { JSON_MEMBERS_MAX } from '#protocol/bounded-json';
import { ERASE_LIST_MAX } from '#protocol/limits';
import type { UnfinishedNode } from '../core/events';
import { ErasedHeaders } from '../erasure/erased-headers';
import { appendNotices } from '../erasure/notices';
import { type ErasurePlan, planErasure } from '../erasure/plan';
import { refusalOf } from '../erasure/refusal';
import { type EraseRequest, eraseRequestOf } from '../erasure/request';
import type { ErasureCount } from '../erasure/schemas';
import type { MasterPort } from '../ports';
import { commitObstacleOf, confirmRead } from './confirm-read';

/** The default wait of a POST for the members. It ends before the usual read timeout of a proxy, 60 s. */
const WAIT_MS = 50_000;
const POLL_MS = 25;
/** How long a count waits for the confirmed head to be committed. */
const COMMIT_MS_MAX = 10_000;
/** The requests that may be read and counted at once. Each can take tens of megabytes. */
const COUNTS_MAX = 4;
/** The longest list fits, unless its ids are very long. Parsing a larger body would delay the appends. */
const BODY_BYTES_MAX = 16 * 1024 * 1024;
/** A listed entry is an element with two members. */
const BODY_MEMBERS_MAX = 3 * ERASE_LIST_MAX + JSON_MEMBERS_MAX;

export const ERASURE_QUERY = z.strictObject({
  timeoutMs: wholeNumber(0).default(0).describe('How long to wait for the members.'),
  index: wholeNumber(0).default(0).describe('The `index` of an earlier answer. The log must have that erasure.'),
});

interface Parts {
  readonly master: MasterPort;
  readonly waits: KindLimits;
  readonly waitMsMax: number;
  readonly bounds: BodyBounds;
  readonly stopping: AbortSignal;
}

interface Wait {
  /** The record index of an erasure that must be committed, or 0. */
  readonly index: number;
  readonly timeoutMs: number;
  /** The count of the request that has committed that erasure, if this is its answer. */
  readonly count?: ErasureCount;
}

export function addEraseRoutes(router: Router, parts: Parts): void {
  const { master, waits, stopping } = parts;
  const counts = new ConcurrencyLimit(COUNTS_MAX, 'erasures are being counted');
  const erased = new ErasedHeaders();
  router.post('/log/erase', async (ctx) => {
    const signal = waitSignal(ctx.res, stopping);
    await waits.of('erasures wait').within(async () => {
      const wait = await counts.within(() => begin(ctx, parts, erased, signal));
      if (wait !== null) await answerOnceFinished(ctx, wait, parts, signal);
    });
  });
  router.get(
    '/log/erase',
    readsQuery(async (ctx) => {
      const query = parseQuery(ERASURE_QUERY, queryIn(ctx));
      if ('faults' in query) throw new ProblemError(invalidRequest(query.faults));
      const signal = waitSignal(ctx.res, stopping);
      await waits.of('requests wait for an erasure').within(async () => {
        await confirm(ctx, master);
        await answerOnceFinished(ctx, query.data, parts, signal);
      });
    }),
  );
}

/**
 * Commits the request's erasure, and returns what to wait for. It answers a dry run, and then returns null.
 */
async function begin(
  ctx: Context,
  { master, bounds }: Parts,
  erased: ErasedHeaders,
  signal: AbortSignal,
): Promise<Wait | null> {
  const request = await readRequest(ctx, bounds);
  const head = await committedHead(ctx, master, signal);
  const plan = await planErasure(request, head, master, signal, erased.has(request));
  if (request.isDryRun) {
    ctx.body = { ...plan.count, ...master.erasure(), copies: master.erasureFacts.copies() };
    return null;
  }
  const by = request.by === undefined ? ctx.ip : `${request.by} at ${ctx.ip}`;
  const index = await commit(plan, { notice: request.notice, by }, master);
  if (plan.count.entries + plan.count.trimmed > 0) erased.add(request);
  return { index, timeoutMs: request.timeoutMs ?? WAIT_MS, count: plan.count };
}

async function readRequest(ctx: Context, bounds: BodyBounds): Promise<EraseRequest> {
  const raw = await readJsonBytes(ctx.req, { ...bounds, bytesMax: Math.min(bounds.bytesMax, BODY_BYTES_MAX) });
  const body = 'problem' in raw ? raw : parseJsonBody(raw.bytes, BODY_MEMBERS_MAX);
  if ('problem' in body) throw new ProblemError(body.problem);
  return eraseRequestOf(body.value);
}

/** Returns the head of a linearizable read. Rejects with a redirect or a 503 unless this master leads. */
async function confirm(ctx: Context, master: MasterPort): Promise<number> {
  const confirmed = await confirmRead(master, ctx);
  if ('kind' in confirmed) throw new ProblemError(confirmed);
  return confirmed.head;
}

async function committedHead(ctx: Context, master: MasterPort, signal: AbortSignal): Promise<number> {
  const head = await confirm(ctx, master);
  if (await master.reader.whenVisible(head, { timeoutMs: COMMIT_MS_MAX, signal, committed: true })) return head;
  const detail = `the entries cannot be counted, because entry ${head} is not committed`;
  throw new ProblemError(commitObstacleOf(master) ?? { kind: PROBLEM_KINDS.notReady, detail });
}

/**
 * Appends the notices and then the records, and returns the index of the last record, or 0 without any. In
 * the other order, a failure in between would leave blank streams that a repeated request gives no notice.
 */
async function commit(
  { noticed, records }: ErasurePlan,
  { notice, by }: { readonly notice: string | null; readonly by: string },
  master: MasterPort,
): Promise<number> {
  const obstacle = records.length > 0 ? master.eraseObstacle() : null;
  if (obstacle !== null) throw refusalOf(obstacle);
  if (notice !== null) await appendNotices(notice, noticed, master);
  let index = 0;
  for (const record of records) {
    const erase = await master.erase({ ...record, by });
    if (erase.outcome !== 'done') throw refusalOf(erase);
    index = erase.index;
  }
  return index;
}

async function answerOnceFinished(ctx: Context, wait: Wait, parts: Parts, signal: AbortSignal): Promise<void> {
  const { master, waitMsMax } = parts;
  const deadlineMs = performance.now() + Math.min(wait.timeoutMs, waitMsMax);
  const leads = (): boolean => master.reader.position().logHead !== null;
  while (master.erasure().unfinished.length > 0 && leads() && !signal.aborted && performance.now() < deadlineMs)
    await delay(POLL_MS);
  const { index, unfinished } = master.erasure();
  const answer = {
    ...wait.count,
    index: Math.max(index, wait.index),
    unfinished,
    copies: master.erasureFacts.copies(),
  };
  // A master that has just been deposed names all nodes, so its caller goes on to wait at the next master.
  if (unfinished.length > 0) throw new ProblemError(unfinishedProblem(answer));
  if (index < wait.index) {
    const detail = `this log lacks the erasure at the index ${wait.index}: a force or a restore has lost it. Erase again`;
    throw new ProblemError({ kind: PROBLEM_KINDS.otherHistory, detail });
  }
  ctx.body = answer;
}

function unfinishedProblem(answer: { readonly unfinished: readonly UnfinishedNode[] }): Problem {
  const nodes = answer.unfinished.map(({ node, isReachable, obstacle }) => {
    const reason = isReachable ? obstacle : 'unreachable';
    return reason === undefined ? node : `${node} (${reason})`;
  });
  const detail = `the erasure is committed, but has not finished on ${nodes.join(', ')}`;
  return { kind: PROBLEM_KINDS.erasureUnfinished, detail, members: { ...answer, stored: true } };
}
