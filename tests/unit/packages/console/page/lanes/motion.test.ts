/** Positions between two states. */
import { Motion } from '#console/page/lanes/motion';

const positions = (head: number, commit = head) =>
  new Map([
    ['head', head],
    ['commit', commit],
  ]);

function moving(isSmooth = true): Motion {
  const motion = new Motion(() => isSmooth);
  motion.move(positions(100), 1_000);
  motion.move(positions(600, 300), 1_100);
  return motion;
}

test('positions arrive when the next state is due, in equal steps and in their order', () => {
  const motion = moving();
  expect(motion.at(1_150)).toEqual(positions(350, 200));
  expect(motion.isMoving(1_199)).toBe(true);
  expect(motion.at(1_200)).toEqual(positions(600, 300));
  expect(motion.isMoving(1_200)).toBe(false);
});

test('a state that comes early goes on from what is shown', () => {
  const motion = moving();
  motion.move(positions(700, 700), 1_150);
  expect(motion.at(1_150)).toEqual(positions(350, 200));
  expect(motion.at(1_200)).toEqual(positions(700, 700));
});

test('a truncation, a first state, and whoever asked for less motion see it at once', () => {
  const motion = moving();
  motion.move(positions(590), 1_200);
  expect(motion.at(1_200)).toEqual(positions(590));
  expect(moving(false).at(1_100)).toEqual(positions(600, 300));
});
