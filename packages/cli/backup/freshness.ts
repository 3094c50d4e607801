/**
 * Decides whether a backup or export may begin, and finds the nodes that can supply it.
 *
 * A copy must hold everything that was committed before the command began. Only a master that a quorum
 * confirms knows what is committed; any other node may lack entries without knowing it. Without such a master
 * the command fails, unless `--allow-stale` permits a *stale* copy from a surviving node.
 */
import { RefusedError, RlogError, UnreachableError } from '#client/errors';
import { isRetriable } from '#client/transport/retries';
import { flag } from '#process/cli/program';
import { awaitMaster, type Confirm, isOverload, isTransient } from '../cluster/await-master';
import { findNodes, requireAccess, type SeenNode } from '../cluster/nodes';
import type { Context } from '../command-line/command';
import { EXIT, exitCodeOf, isDenial } from '../io/outcome';
import { notifyOfWait } from '../io/output';
import { commitAt } from './remote';

export const ALLOW_STALE = flag('without a quorum, copy from a surviving node; committed entries may be missing');

const ADVICE = 'to copy from a surviving node, name it in --url and add --allow-stale';

/**
 * Runs `confirm`, and resolves with its result. If no master with a quorum answers and `allowStale` is set,
 * it prints a warning and resolves with null.
 * @throws RlogError if the confirmation fails otherwise
 */
export async function confirmedOrStale<Result>(
  confirm: Confirm<Result>,
  allowStale: boolean,
  context: Context,
): Promise<Result | null> {
  try {
    return await (allowStale ? confirm(context.retryMs) : acrossFailover(confirm, context));
  } catch (cause) {
    if (!(cause instanceof RlogError)) throw cause;
    if (isDenial(cause) || (isOverload(cause) && !allowStale)) throw cause;
    // A response without a problem kind, such as a proxy's error page or redirect, says nothing about the
    // quorum.
    if (cause instanceof RefusedError && cause.kind === '' && !isRetriable(cause)) throw cause;
    const losses = cause instanceof UnreachableError ? '' : lossesOf(await findNodes(context));
    const reason = `no master with a quorum confirms what is committed: ${cause.message}${losses}`;
    if (allowStale) {
      context.host.printToStderr(`rlog: warning: the copy may lack committed entries; ${reason}`);
      return null;
    }
    const Failure = exitCodeOf(cause) === EXIT.unreachable ? UnreachableError : RlogError;
    throw new Failure(`${reason}. Nothing was written; ${ADVICE}`, false, { cause });
  }
}

/**
 * Runs `confirm` with retries for `retryMs`. After a transient failure it runs `confirm` again for the rest
 * of `bulkRetryMs`, which by default outlasts a failover. The second attempt is made only if some node
 * answers, so that a wrong address fails quickly.
 */
async function acrossFailover<Result>(confirm: Confirm<Result>, context: Context): Promise<Result> {
  const { retryMs, bulkRetryMs } = context;
  try {
    return await awaitMaster(confirm, ADVICE, context);
  } catch (error) {
    if (!isTransient(error) || bulkRetryMs <= retryMs) throw error;
    const nodes = await findNodes(context);
    if (nodes.every(({ health }) => health === null)) throw error;
    const losses = lossesOf(nodes);
    if (losses !== '') notifyOfWait(context, `the nodes report damage${losses}`);
    return confirm(bulkRetryMs - retryMs);
  }
}

/**
 * Returns the corruption that the nodes report, which may be the real cause of a failure. The text is
 * appended to a message, so each sentence begins with ". " and has no full stop of its own.
 */
function lossesOf(nodes: readonly SeenNode[]): string {
  return nodes.flatMap(({ name, health }) => health?.losses?.map((loss) => `. ${name}: ${loss}`) ?? []).join('');
}

interface Holder extends SeenNode {
  /**
   * The last seq that the node knows to be committed. It is 0 if there is none, or if the node does not
   * answer.
   */
  readonly commit: number;
}

/**
 * Returns the reachable nodes that hold the log, highest commit first.
 * @param isStale no master has confirmed the commit. A node that refuses the token is then an error, because
 * it may be the most up-to-date node.
 * @throws RlogError if no such node is reachable, or a node refuses the token
 */
export async function holdersOfLog(context: Context, isStale: boolean): Promise<readonly [Holder, ...Holder[]]> {
  const seen = await findNodes(context);
  const nodes = (isStale ? requireAccess(seen) : seen).filter(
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
    host.printToStderr(
      `rlog: warning: the copy leaves out entries ${lastSeq + 1} to ${held}, which ${name} holds but does not know to be committed. rlog list --uncommitted --json prints them. To include them, start the other nodes and copy again. If those are lost, rlog force recovers them.`,
    );
}
