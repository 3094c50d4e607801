/** Tells `rlog verify` whether a node may still have an entry that another node has erased. */
import type { RlogClient } from '#client/client';
import { isUnfinishedErasure, type UnfinishedMember } from '#client/erase';
import { isRefusal, RlogError } from '#client/errors';

interface State {
  /** The record index of the newest erasure. */
  readonly index: number;
  readonly unfinished: readonly UnfinishedMember[];
}

const ANSWER_MS_MAX = 3_000;

export class PendingErasures {
  /** Whether a node was excused only because no master could be asked. */
  isInDoubt = false;
  private readonly excused = new Set<string>();

  private constructor(
    private readonly log: RlogClient,
    private readonly atStart: State | null,
  ) {}

  /** The caller must not have read an entry yet. */
  static async of(log: RlogClient): Promise<PendingErasures> {
    return new PendingErasures(log, await stateOf(log));
  }

  /** Whether the node had not finished an erasure at some time since the start, or that cannot be known. */
  async mayHaveOriginals(node: string): Promise<boolean> {
    if (this.excused.has(node)) return true;
    const { atStart } = this;
    const now = await stateOf(this.log);
    const isUnfinished = [atStart, now].some((state) => state?.unfinished.some((each) => each.node === node));
    if (!isUnfinished && (atStart === null || now === null)) this.isInDoubt = true;
    else if (!isUnfinished && now?.index === atStart?.index) return false;
    this.excused.add(node);
    return true;
  }
}

/** Resolves with null if no master answers. */
async function stateOf(log: RlogClient): Promise<State | null> {
  try {
    return await log.call<State>('GET', '/log/erase', undefined, { timeoutMs: ANSWER_MS_MAX });
  } catch (error) {
    if (isUnfinishedErasure(error)) return error.problem as unknown as State;
    // A master of release 0.10.0 lacks the route, and has made no erasure.
    if (isRefusal(error, 'not-found')) return { index: 0, unfinished: [] };
    if (error instanceof RlogError) return null;
    throw error;
  }
}
