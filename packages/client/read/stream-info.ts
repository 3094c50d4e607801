/** Reads the state of one stream: `GET /streams/:name`. */
import type { StreamInfo } from '../answers';
import type { Names } from '../options';
import { hasIdentity, type Position } from '../position';
import type { OwnCallOptions } from '../transport/call';
import { CONSISTENCY } from './consistency';
import { holding } from './holding';
import type { ReadOptions } from './read';
import type { ReadRouter } from './read-router';

/** The options of `streamInfo()`. */
export type StreamInfoOptions = Pick<ReadOptions, 'committed' | 'linearizable' | 'minSeq' | 'timeoutMs' | 'signal'>;

/** The options of `streamInfoOf`, which has no default for `linearizable`. */
export type StreamInfoRequest = Omit<StreamInfoOptions, 'minSeq'> & OwnCallOptions & { readonly linearizable: boolean };

export const STREAM_INFO: Names<StreamInfoOptions> = {
  signal: true,
  timeoutMs: true,
  ...CONSISTENCY,
  minSeq: true,
};

/**
 * Rejects the names that cannot be sent in a URL's path: non-strings, '', '.' and '..'. The nodes check the
 * rest.
 * @throws TypeError
 */
export function checkStreamName(name: unknown): void {
  if (typeof name !== 'string' || /^\.{0,2}$/.test(name))
    throw new TypeError(`a stream's name is a string that begins with a letter or digit, not ${JSON.stringify(name)}`);
}

/** @throws RlogError */
export async function streamInfoOf(
  router: ReadRouter,
  name: string,
  options: StreamInfoRequest & { readonly minSeq: Position | undefined },
): Promise<StreamInfo> {
  checkStreamName(name);
  const { committed = true, linearizable, minSeq, ...call } = options;
  const query = { committed, linearizable: linearizable || undefined, minSeq: minSeq?.seq };
  const spec = { path: `/streams/${encodeURIComponent(name)}`, query, isForMaster: linearizable };
  // If `minSeq` identifies an entry and not only a seq, the node's log must hold that very entry.
  const holds = minSeq !== undefined && hasIdentity(minSeq) ? [minSeq] : [];
  const exchange = router.route(holding(router.nodes, holds), call.timeoutMs);
  return router.nodes.json<StreamInfo>(spec, { ...call, wait: 'bounded', exchange });
}
