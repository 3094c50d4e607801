import { labPath } from '#launcher/lab';

const NOTHING = { '--seed': null, '--schedule': null, '--wild': false, '--tame': false, '--promotable': false };

test.each([
  [{}, '/#lab'],
  [{ '--seed': 0 }, '/#lab?run=0'],
  [{ '--seed': 7, '--schedule': 'figure 8', '--wild': true }, '/#lab?run=7&schedule=figure+8&wild=true'],
  [{ '--seed': 7, '--tame': true, '--promotable': true }, '/#lab?run=7&wild=false&promotable=true'],
])('%j opens %s', (given, path) => {
  expect(labPath({ ...NOTHING, ...given })).toBe(path);
});
