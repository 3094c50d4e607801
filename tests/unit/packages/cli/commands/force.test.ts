import type { Context } from '#cli/command';
import { force } from '#cli/commands/force';
import { RefusedError } from '#client/errors';

const READY = { log: 'rlog', detail: 'It begins.' };

function refusal(kind: string, status: number): RefusedError {
  return new RefusedError({ type: `/problems/${kind}`, title: kind, detail: kind, status }, 0);
}

/** A log that gives these answers, one by one, and what a person is told meanwhile. */
function logWith(...answers: readonly (object | RefusedError)[]) {
  const left = [...answers];
  const told: string[] = [];
  const call = (method: string) => {
    const answer = left.shift() ?? new Error(`${method} is not expected`);
    return answer instanceof Error ? Promise.reject(answer) : Promise.resolve(answer);
  };
  const host = { signal: new AbortController().signal, complain: (text: string) => told.push(text) };
  return { context: { log: { call }, host } as unknown as Context, told };
}

test('a force waits for a node that tries to lead, and for its answer', async () => {
  const [none, notYet] = [refusal('no-master', 503), refusal('not-yet', 409)];
  const { context, told } = logWith(none, none, notYet, none, READY);
  expect(await force('rlog', context, true)).toEqual(READY);
  expect(told).toEqual(['no-master', 'not-yet', 'no-master']);
});

test('a force that is refused is not asked for again', async () => {
  const { context } = logWith(refusal('no-master', 503), refusal('not-recovering', 409), READY);
  await expect(force('rlog', context, true)).rejects.toMatchObject({ kind: 'not-recovering' });
});
