/**
 * Decides where to go on with a stream of committed entries, from the messages at its end. Each
 * carries the resume token of its entry, so the stream is judged as a reader is that comes back
 * (resume-token.ts): it may end in this log, in another one, or in a branch that a force has left.
 *
 * The highest seq counts, not the last message. Whoever publishes begins after what it has found, and
 * in order, so everything below the highest seq is in the stream before it; a master that was
 * deposed may have sent a few known entries behind it. Once the stream has a message of this branch,
 * readers have left the other branches, whose messages no longer count.
 */
import { judge, type LogShape, parseResumePoint, type ResumePosition, type ResumeToken } from '#protocol/resume-token';

/**
 * The next seq to publish: the first one that is kept for a stream without entries. Null: the stream knows of a branch of the
 * log that this node has yet to learn of.
 */
export function nextSeq(found: readonly ResumeToken[], here: ResumePosition, outline: LogShape): number | null {
  const ofThisBranch = found.filter(({ log }) => log === here.log);
  let next = here.first;
  let isReset = false;
  for (const token of ofThisBranch.length > 0 ? ofThisBranch : found) {
    const verdict = judge(token, here, outline);
    if (verdict.verdict === 'wait') return null;
    isReset ||= verdict.verdict === 'reset';
    next = Math.max(next, verdict.from);
  }
  // Only a message tells readers of a truncation. Without a new entry, the last one is repeated.
  return isReset ? Math.max(here.first, Math.min(next, here.head)) : next;
}

/** The token in a message's header; null for a message that no master has published. */
export function tokenIn(header: unknown): ResumeToken | null {
  const point = typeof header === 'string' ? parseResumePoint(header) : null;
  return point?.kind === 'token' ? point.token : null;
}
