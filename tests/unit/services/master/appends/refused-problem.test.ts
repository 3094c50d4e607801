import { refusedProblem } from '#master/appends/answer';
import { refused } from '#master/core/refusals';

test.each([
  [
    { required: 2, alive: 1 },
    { quorum: { required: 2, alive: 1 }, missing: [] },
  ],
  [{ required: 0, alive: 0 }, {}],
])('a refusal with the counts %j shows %j', (counts, members) => {
  const refusal = refused('deposed', 'detail', { quorum: { ...counts, ok: false }, missing: [] });
  expect(refusedProblem(refusal).members).toEqual(members);
});
