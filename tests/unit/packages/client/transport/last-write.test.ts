import { LastWrite } from '#client/transport/last-write';

test.each([
  ['a new master has given a lower seq', { seq: 3, epoch: 2, repeated: false }, { seq: 3, epoch: 2 }],
  ['an old entry was repeated', { seq: 3, epoch: 2, repeated: true }, { seq: 9, epoch: 1 }],
  ['an earlier receipt of the same master came late', { seq: 3, epoch: 1, repeated: false }, { seq: 9, epoch: 1 }],
])('after seq 9 in epoch 1, when %s', (_, receipt, last) => {
  const write = new LastWrite();
  write.record('a', { seq: 9, epoch: 1, repeated: false });
  write.record('b', receipt);
  expect(write.current).toMatchObject(last);
});
