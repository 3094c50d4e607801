/** A program that has loaded both `replicated-log` and `replicated-log-client`. */
import * as ours from '#client/index';

let theirs: typeof ours;
jest.isolateModules(() => {
  theirs = require('#client/index');
});

const CLASSES = Object.keys(ours).filter((name) => name.endsWith('Error'));
const classesOf = (error, copy) => CLASSES.filter((name) => error instanceof copy[name]);

test.each([
  ['a conflict', () => Response.json({ type: '/problems/wrong-expected-version' }, { status: 409 })],
  ['a refusal', () => Response.json({ type: '/problems/invalid-request' }, { status: 400 })],
  ['a lost connection', () => Promise.reject(new Error('reset'))],
])('%s has the same classes and kind in both copies', async (_, fetch) => {
  const error = await new theirs.RlogClient({ urls: ['node'], retryMs: 0, fetch }).health().catch((thrown) => thrown);
  expect(ours.RlogError).not.toBe(theirs.RlogError);
  expect(classesOf(error, ours)).toEqual(classesOf(error, theirs));
  expect(classesOf(error, ours)).toContain(error.name);
  expect(ours.isRefusal(error, error.kind)).toBe('kind' in error);
});

test("a namesake is no error of the client, and a program's subclass matches only its own errors", () => {
  class TimeoutError extends Error {
    stored = false;
  }
  for (const value of [new TimeoutError(), { name: 'RlogError', stored: false }, Object.create(null), null, 'text'])
    expect(classesOf(value, ours)).toEqual([]);
  const Own = class RlogError extends ours.RlogError {};
  const errors = [new Own('', false), new ours.RlogError('', false), new theirs.RlogError('', false)];
  expect(errors.map((error) => error instanceof Own)).toEqual([true, false, false]);
});
