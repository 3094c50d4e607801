import { LogOutline } from '#protocol/log/outline';
import { parsePosition, presenceOf } from '#protocol/position';

/** Entry 1 has the id `a` and epoch 4, and the master has one more. */
it.each([
  ['1:3:a', 1, 'held'],
  ['1:2:a', 2, 'held'],
  ['1:3:a', 0, 'lost'],
  ['1:2:a', 1, 'lost'],
  ['1:5:a', 1, 'lost'],
  ['1:3:b', 1, 'lost'],
  ['1:3', 1, 'lost'],
  ['2:3:b', 1, 'pending'],
  ['3:3:c', 1, 'lost'],
])('the receipt %s, after %i erasures, is %s', (text, erasures, presence) => {
  const [outline, position] = [new LogOutline(), parsePosition(text)];
  const formerLogs = ['x', 'y'].slice(0, erasures);
  outline.append({
    index: 1,
    epoch: 1,
    seq: 0,
    control: { control: 'epoch', reign: 'r', node: 'm', store: 's', formerLogs },
  });
  outline.append({ index: 2, epoch: 4, seq: 1, control: null });
  const here = { log: outline.identity, first: 1, head: 1, commit: 1, logHead: 2 };
  expect(presenceOf(position, here, outline, position.seq === 1 ? 'a' : null)).toBe(presence);
});
