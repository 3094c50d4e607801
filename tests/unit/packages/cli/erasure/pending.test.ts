/** When `rlog verify` lets a node have an entry that another has erased. */
import { PendingErasures } from '#cli/erasure/pending';
import { errorOf, UnreachableError } from '#client/errors';

const finished = (index: number) => ({ index, unfinished: [] });
const unfinished = (node: string) =>
  errorOf({ type: '/problems/erasure-unfinished', status: 504, index: 5, unfinished: [{ node }] });
const FORMER_RELEASE = errorOf({ type: '/problems/not-found', status: 404 });
const NO_MASTER = new UnreachableError('no answer', false);

test.each([
  ['was unfinished at the start', [unfinished('a'), finished(5)], true, false],
  ['is unfinished now', [finished(0), unfinished('a')], true, false],
  ['has finished an erasure since the start', [finished(0), finished(5)], true, false],
  ['had finished before', [finished(5), finished(5)], false, false],
  ['had finished, although another node has not', [unfinished('b'), unfinished('b')], false, false],
  ['follows a master of 0.10.0', [FORMER_RELEASE, FORMER_RELEASE], false, false],
  ['has no master', [NO_MASTER, NO_MASTER], true, true],
])('a node that %s', async (_, answers, isExcused, isInDoubt) => {
  const call = async () => {
    const answer = answers.shift();
    if (answer instanceof Error) throw answer;
    return answer;
  };
  const erasures = await PendingErasures.of({ call });
  expect([await erasures.mayHaveOriginals('a'), erasures.isInDoubt]).toEqual([isExcused, isInDoubt]);
});
