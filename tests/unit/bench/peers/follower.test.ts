import { followDuringAppends } from '#bench/peers/follower';

const turn = () => new Promise((resolve) => setImmediate(resolve));

/** A log whose `late` seq becomes visible only after a reader has seen a higher one. */
function logWith(late: number | null) {
  const visible = [1, 2, 3];
  let drawn = visible.length;
  let release: () => void;
  const append = async () => {
    const seq = ++drawn;
    await (seq === late ? new Promise<void>((resolve) => (release = resolve)) : turn());
    visible.push(seq);
  };
  const seqsAfter = async (position: number) => {
    await turn();
    const seqs = visible.filter((seq) => seq > position).sort((a, b) => a - b);
    if (seqs.some((seq) => seq > late)) release?.();
    return seqs;
  };
  return { reader: { lastSeq: async () => drawn, seqsAfter }, append, appended: () => drawn - 3 };
}

test.each([
  ['commits in order', null, 0],
  ['commits one seq behind a higher one', 4, 1],
])('a follower of a log that %s counts what it skipped', async (_, late, skipped) => {
  const log = logWith(late);
  // Each reading of the clock advances it, so the run ends after about 50 calls, however slow the machine is.
  let now = 0;
  const clock = jest.spyOn(performance, 'now').mockImplementation(() => (now += 20));
  const followed = await followDuringAppends(log.reader, [log.append, log.append], 1);
  clock.mockRestore();
  expect(followed).toEqual({ appended: log.appended(), skipped });
});
