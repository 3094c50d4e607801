/**
 * Decides at which seq a master continues the committed stream, given the messages at the stream's end. Each
 * message carries the resume token of its entry, so the stream is treated like a reader that reconnects
 * (resume-token.ts). The stream may end in this log, in another log, or in a branch that a force has
 * abandoned.
 *
 * The highest seq counts, not the last message, because a deposed master may have added a few duplicates
 * after it. Each master publishes in order and starts after the end that it found, so the lower seqs are
 * assumed to be in the stream (stream.ts names the exceptions). Once the stream has a message of this branch,
 * the messages of other branches no longer count, because readers have left those branches.
 */
import { judge, type LogShape, type NodePosition, parseResumePoint, type ResumeToken } from '#protocol/resume-token';

/**
 * Returns the next seq to publish, which is the first retained seq if the stream has no entries. Returns null
 * if the stream has entries from a branch of the log that this node does not know yet.
 * @param found the tokens of the messages at the stream's end
 * @param here the position of this node's log
 */
export function nextSeq(found: readonly ResumeToken[], here: NodePosition, outline: LogShape): number | null {
  // `log` is an identity, so it names the branch as well as the log.
  const ofThisBranch = found.filter(({ log }) => log === here.log);
  let next = here.first;
  let isReset = false;
  for (const token of ofThisBranch.length > 0 ? ofThisBranch : found) {
    const verdict = judge(token, here, outline);
    if (verdict.verdict === 'wait') return null;
    isReset ||= verdict.verdict === 'reset';
    next = Math.max(next, verdict.from);
  }
  // After a reset, the stream's last entry is not in this log, or the entry after it was trimmed. Readers can
  // notice that only from a new message. So if there is no new entry, the log's last entry is published
  // again.
  return isReset ? Math.max(here.first, Math.min(next, here.head)) : next;
}

/**
 * Returns the resume token in an `eventId` header, or null if the message is not from a master and has none.
 */
export function tokenIn(header: unknown): ResumeToken | null {
  const point = typeof header === 'string' ? parseResumePoint(header) : null;
  return point?.kind === 'token' ? point.token : null;
}
