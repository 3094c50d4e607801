/**
 * Serves `GET /backup`, which streams the committed part of this node's log in the format of
 * shared/storage/backup/format.ts. Records are read at the client's pace, at most two chunks ahead.
 *
 * A trailer proves that a backup is complete. The response is cut off without one in these cases:
 *
 * - The client reads nothing for a long time (#http/stalled-reader).
 * - The node stops, changes its role or reopens its store.
 * - A record cannot be read.
 * - The node has deleted trimmed records that the backup still needs. It keeps them for up to 10 minutes,
 *   except for a purge or on a full disk.
 * - An erasure has changed the log.
 *
 * A backup takes no space on this node's disk, and works while the master's disk is full.
 */

import { Readable } from 'node:stream';
import type Router from '@koa/router';
import type { Context } from 'koa';
import { z } from 'zod';
import { ConcurrencyLimit } from '#http/concurrency-limit';
import { onClose } from '#http/on-close';
import { invalidRequest, PROBLEM_KINDS, type Problem, ProblemError } from '#http/problem';
import { parseQuery, readsQuery, singleParameter } from '#http/query';
import { setPosition } from '#http/reading/headers';
import type { Read, Reads } from '#http/reading/limits/reads';
import type { LogReader } from '#http/reading/log-reader';
import { LOG_QUERY, READING_QUERY } from '#http/reading/query';
import { checkLog } from '#http/reading/shown';
import { markUnresumable } from '#http/stalled-reader';
import { BACKUP_MEDIA_TYPE, parseSince, SIZE_HEADER } from '#storage/backup/format';
import { type BackupSource, CHUNK_BYTES, type Refusal } from '#storage/backup/source';

/**
 * The limit on concurrent backups allows a nightly one and a manual one. Each costs the node as much as a
 * member that catches up.
 */
const BACKUPS_MAX = 2;

export const BACKUP_QUERY = z.strictObject({
  ...LOG_QUERY.shape,
  linearizable: READING_QUERY.shape.linearizable.describe(
    'At the master, once a quorum confirms it: every record that was committed before the request.',
  ),
  since: singleParameter
    .transform((text, context) => {
      const position = text === 'commit' ? text : parseSince(text);
      if (position !== null) return position;
      context.addIssue({
        code: 'custom',
        message: 'must be the position at which a backup ends, index.epoch.reign, or "commit"',
      });
      return z.NEVER;
    })
    .meta({ type: 'string' })
    .nullable()
    .default(null)
    .describe(
      'Only the records after this position, `index.epoch.reign`, at which an earlier backup ends. With `commit` there are none, and the header names the commit index.',
    ),
});

interface BackupParts {
  readonly backups: BackupSource;
  readonly reader: LogReader;
  /** The limits that backups share with the other reads of the log. */
  readonly reads: Reads;
  /** Confirms that this node leads the log, or resolves with the reason why it cannot. */
  readonly linearize: (ctx: Context) => Promise<{ readonly head: number } | Problem>;
  /** Returns whether this node's log differs from its master's. A master omits this function. */
  readonly differs?: () => boolean;
  /** Aborts when this node stops, changes its role or reopens its store. */
  readonly stopping: AbortSignal;
}

export function addBackupRoute(router: Router, parts: BackupParts): void {
  const concurrency = new ConcurrencyLimit(BACKUPS_MAX, 'backups are being sent');
  router.get(
    '/backup',
    readsQuery((ctx) => sendBackup(ctx, parts, concurrency)),
  );
}

async function sendBackup(ctx: Context, parts: BackupParts, concurrency: ConcurrencyLimit): Promise<void> {
  const { backups, reader, differs, stopping } = parts;
  const query = parseQuery(BACKUP_QUERY, ctx.query);
  if ('faults' in query) throw new ProblemError(invalidRequest(query.faults));
  const { log, since, linearizable } = query.data;
  const confirmed = linearizable ? await parts.linearize(ctx) : null;
  if (confirmed !== null && 'kind' in confirmed) throw new ProblemError(confirmed);
  checkLog(log, reader);
  if (differs?.() === true) throw notNow('the log of this node differs from that of its master: ask another node');
  checkRunning(stopping);
  concurrency.take();
  onClose(ctx.res, () => concurrency.give());
  const read = parts.reads.open(ctx);
  const backup = await read.step(
    () => backups.begin(since, new Date()),
    () => CHUNK_BYTES,
  );
  if ('refused' in backup) throw refusalOf(backup.refused, reader);
  // The response is tied to `stopping` only after `begin`. Corruption in the snapshot ends the role during
  // `begin`, and the client should get that cause instead of a broken connection.
  checkRunning(stopping);
  const cut = () => ctx.res.destroy();
  stopping.addEventListener('abort', cut, { once: true });
  onClose(ctx.res, () => stopping.removeEventListener('abort', cut));
  setPosition(ctx, reader.position());
  ctx.set({ 'Content-Type': BACKUP_MEDIA_TYPE, 'Cache-Control': 'no-store', [SIZE_HEADER]: String(backup.bytes) });
  ctx.status = 200;
  markUnresumable(ctx);
  ctx.body = Readable.from(inSteps(backup.chunks, read), {
    objectMode: false,
    highWaterMark: CHUNK_BYTES,
  });
}

/**
 * Reads each chunk as one step of `read`, so that a backup takes turns with the other reads. `BACKUPS_MAX`
 * bounds the number of chunks that wait for their clients.
 */
async function* inSteps(chunks: AsyncGenerator<Buffer>, read: Read): AsyncGenerator<Buffer> {
  try {
    for (;;) {
      const next = await read.step(
        () => chunks.next(),
        ({ done, value }) => (done ? 0 : value.length),
      );
      if (next.done) return;
      yield next.value;
    }
  } finally {
    await chunks.return(undefined);
  }
}

function checkRunning(stopping: AbortSignal): void {
  if (stopping.aborted) throw new ProblemError({ kind: PROBLEM_KINDS.shuttingDown, detail: 'ask another node' });
}

function refusalOf(refused: Refusal['refused'], reader: LogReader): ProblemError {
  if (refused === 'nothing') return notNow('no entry is known to be committed here yet');
  if (refused === 'behind') return notNow('this node does not hold the log up to "since" yet');
  if (refused === 'catching-up') return notNow('this node is catching up with its master: ask another node');
  if (refused === 'erasing') {
    const detail = 'this node is erasing entries, and gives no full backup until they are gone';
    return new ProblemError({ kind: PROBLEM_KINDS.erasurePending, detail, headers: { 'Retry-After': '1' } });
  }
  if (refused === 'erased') {
    const detail = 'entries were erased after the position that "since" names: ask for a backup without "since"';
    return new ProblemError({ kind: PROBLEM_KINDS.otherHistory, detail });
  }
  if (refused === 'trimmed') {
    const { first } = reader.position();
    const detail = 'the log was trimmed beyond the position that "since" names: ask for a backup without "since"';
    return new ProblemError({ kind: PROBLEM_KINDS.trimmed, detail, members: { first } });
  }
  const detail = 'this log has a different record at the position that "since" names';
  return new ProblemError({ kind: PROBLEM_KINDS.otherHistory, detail });
}

function notNow(detail: string): ProblemError {
  return new ProblemError({ kind: PROBLEM_KINDS.notReady, detail, headers: { 'Retry-After': '1' } });
}
