/** Appends the notices of an erasure, which tell read models to forget a stream. */
import { hash } from 'node:crypto';
import { ProblemError } from '#http/problem';
import type { WaitingClient } from '#http/wait-signal';
import type { NewEntry } from '#protocol/entry';
import { NOTICE_HEADER, NOTICE_MESSAGE } from '#protocol/erasure';
import { committedAt, problemOfOutcome } from '../appends/answer';
import type { Failure } from '../core/append';
import type { MasterPort } from '../ports';
import type { Noticed } from './plan';
import { notErasable } from './refusal';

/** The notices that are in flight at once, so that other appends do not queue behind them. */
const BATCH_MAX = 500;
/** How long a batch may take to commit. */
const COMMIT_MS_MAX = 30_000;
const HEADERS = { [NOTICE_HEADER]: 'true' };
/** An erasure that has begun to append notices goes on when its client leaves. */
const STAYING_CLIENT: WaitingClient = { hasLeft: false, onLeave: () => undefined };

/** Resolves once all notices are committed, and otherwise rejects with a `ProblemError`. */
export async function appendNotices(type: string, noticed: readonly Noticed[], master: MasterPort): Promise<void> {
  const typeHash = hash('sha256', type).slice(0, 8);
  for (let at = 0; at < noticed.length; at += BATCH_MAX) {
    // A repeated request derives the same ids, and so adds no second notice of this type.
    const entries = noticed.slice(at, at + BATCH_MAX).map(([stream, lastSeq]): NewEntry => {
      return { id: `rlog-notice-${lastSeq}-${typeHash}`, stream, type, headers: HEADERS, message: NOTICE_MESSAGE };
    });
    const failure = await appendEach(entries, master);
    if (failure === null) continue;
    const problem = problemOfOutcome(failure, committedAt(master));
    const detail = `nothing is erased yet, because a notice has failed: ${problem.detail}`;
    throw problem.kind.status === 503 ? new ProblemError({ ...problem, detail }) : notErasable(detail);
  }
}

/** Resolves with the first failure, or with null if every entry is committed. */
function appendEach(entries: readonly NewEntry[], master: MasterPort): Promise<Failure | null> {
  const { promise, resolve, reject } = Promise.withResolvers<Failure | null>();
  let left = entries.length;
  const run = { at: 0, entries, isBulk: false, writeConcern: 'majority', timeoutMs: COMMIT_MS_MAX } as const;
  master.append([run], STAYING_CLIENT, {
    onOutcome: (_, count, outcome) => {
      if (outcome.outcome !== 'acknowledged' && outcome.outcome !== 'trimmed') resolve(outcome);
      left -= count;
      if (left === 0) resolve(null);
    },
    failed: reject,
  });
  return promise;
}
