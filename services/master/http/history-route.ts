/**
 * Serves `GET /messages/:seq/history`, which shows when an entry was published, stored, acked and committed.
 */
import type Router from '@koa/router';
import type { Context } from 'koa';
import { permitEntry } from '#http/grants/permit';
import { invalidRequest, PROBLEM_KINDS, sendProblem } from '#http/problem';
import { parseQuery, readsQuery } from '#http/query';
import { noSuchEntry, seqParameter } from '#http/reading/entry-route';
import { setPosition } from '#http/reading/headers';
import { HOLDS_QUERY } from '#http/reading/query';
import { entryOf } from '#protocol/record';
import type { MasterPort } from '../ports';
import { atLeader } from './at-leader';
import { requireHeld } from './held-positions';

export function addHistoryRoute(
  router: Router,
  master: Pick<MasterPort, 'reader' | 'history' | 'leaderUrl' | 'confirmRead'>,
): void {
  const { reader, history } = master;
  const send = async (ctx: Context): Promise<void> => {
    const seq = seqParameter(ctx.params.seq);
    const query = parseQuery(HOLDS_QUERY, ctx.query);
    if ('faults' in query) return sendProblem(ctx, invalidRequest(query.faults));
    // A failover can give the seq to another entry. So `holds` may name the positions that the client relies
    // on, and this call throws if the log lacks one of them.
    const isStillHeld = await requireHeld(ctx, master, query.data.holds, seq);
    const position = reader.position();
    // A read returns its first entry even if that entry exceeds `maxBytes`.
    const [entry] = seq < 1 || seq > position.head ? [] : await reader.read({ from: seq, to: seq, maxBytes: 1 });
    // The log was truncated during the read, so the request starts over.
    if (!isStillHeld()) return send(ctx);
    if (entry === undefined) throw noSuchEntry(seq, position);
    // This throws if the caller's grant does not cover the entry's stream.
    permitEntry(ctx, entry);
    setPosition(ctx, position);
    const timeline = history(seq);
    if (timeline === null) sendProblem(ctx, { kind: PROBLEM_KINDS.historyGone, detail: GONE, members: { seq } });
    else ctx.body = { seq, receivedAt: entryOf(entry).ts, ...timeline };
  };
  router.get('/messages/:seq/history', readsQuery(atLeader(master, send)));
}

const GONE =
  'the entry exists, but history is retained only for the newest HISTORY_ENTRIES that this master received since it was elected';
