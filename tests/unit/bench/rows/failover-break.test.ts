import { BreakSearch } from '#bench/rows/failover-break';

test.each([
  [10, 0],
  [249, 200],
  [250, 250],
  [930, 900],
])('if breaks over %i ms cause an election at every third try, %i ms are tolerated', (limitMs, toleratedMs) => {
  const search = new BreakSearch({ tries: 3, stepMs: 50 });
  for (let tried = 1; search.nextMs !== null; tried += 1) search.record(search.nextMs > limitMs && tried % 3 === 0);
  expect(search.toleratedMs).toBe(toleratedMs);
});
