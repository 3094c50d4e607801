/** Checks whether a log can be followed by its seqs while others append, as a projection would follow it. */
import { inClosedLoop } from '../load/load';
import type { FollowClient, Followed } from './peer';

/**
 * Keeps asking for the entries after the last one seen, until the appends have ended and nothing is left.
 *
 * @param appends one for each writer; each call appends one entry
 */
export async function followDuringAppends(
  reader: FollowClient,
  appends: readonly (() => Promise<unknown>)[],
  seconds: number,
): Promise<Followed> {
  let position = await reader.lastSeq();
  let seen = 0;
  const poll = async (): Promise<void> => {
    const seqs = await reader.seqsAfter(position);
    seen += seqs.length;
    position = seqs.at(-1) ?? position;
  };
  const terms = { seconds, warmUpSeconds: 0 };
  const [{ answers: appended }] = await Promise.all([inClosedLoop(appends, terms), inClosedLoop([poll], terms)]);
  await poll();
  return { appended, skipped: appended - seen };
}
