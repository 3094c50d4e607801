/**
 * Decides whether a backup or export may begin. Only a master that a quorum confirms knows what is
 * committed; any other node may lack entries without knowing it.
 */
import { RefusedError, RlogError, UnreachableError } from '#client/errors';
import { flag } from '#process/cli/program';
import type { Context } from '../command';
import { findNodes, type SeenNode } from '../nodes';
import { EXIT, exitCodeOf } from '../outcome';
import { commitAt } from './remote';

export const ALLOW_STALE = flag('without a quorum, copy from a surviving node; committed entries may be missing');

/**
 * Resolves as `confirmation` does; with null and a warning if it fails and a stale copy is allowed.
 * @throws RlogError
 */
export async function confirmed<Result>(
  confirmation: Promise<Result>,
  allowStale: boolean,
  { host }: Context,
): Promise<Result | null> {
  try {
    return await confirmation;
  } catch (cause) {
    if (!(cause instanceof RlogError)) throw cause;
    if (cause instanceof RefusedError && [401, 403].includes(cause.status)) throw cause;
    const reason = `no master with a quorum confirms what is committed: ${cause.message}`;
    if (allowStale) {
      host.complain(`rlog: warning: the copy may lack committed entries; ${reason}`);
      return null;
    }
    const Failure = exitCodeOf(cause) === EXIT.unreachable ? UnreachableError : RlogError;
    throw new Failure(`${reason}. Nothing was written; --allow-stale copies from a surviving node`, false, { cause });
  }
}

interface Holder extends SeenNode {
  /** The last seq that the node knows to be committed; 0: none, or it does not say. */
  readonly commit: number;
}

/** The reachable nodes that hold the log, highest commit first. @throws RlogError if there is none */
export async function holdersOfLog(context: Context): Promise<readonly [Holder, ...Holder[]]> {
  const nodes = (await findNodes(context)).filter(
    ({ health }) => health !== null && health.log !== null && !['foreign', 'differs'].includes(health.status),
  );
  const holders = await Promise.all(
    nodes.map(async (node) => ({ ...node, commit: await commitAt(node.url, context) })),
  );
  const [best, ...others] = holders.sort((a, b) => b.commit - a.commit);
  if (best === undefined) throw new UnreachableError('no node that holds the log is reachable', false);
  return [best, ...others];
}

/** Warns when a stale copy that ends at `lastSeq` leaves out entries which its source holds. */
export function warnOfUncommitted({ name, health }: SeenNode, lastSeq: number, { host }: Context): void {
  const held = Number(health?.applied ?? health?.head);
  if (held > lastSeq)
    host.complain(
      `rlog: warning: the copy leaves out entries ${lastSeq + 1} to ${held}, which ${name} holds but does not know to be committed. rlog list --json prints them, and rlog force recovers them.`,
    );
}
