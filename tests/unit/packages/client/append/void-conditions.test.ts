/** The master takes null for an absent member, so a condition must never reach it as null. */
import { RlogClient } from '#client/client';

const fetch = jest.fn(async () => Response.json({ type: '/problems/invalid-request' }, { status: 400 }));
const log = new RlogClient({ urls: ['a'], fetch });
beforeEach(() => fetch.mockClear());

describe.each([Number.NaN, Number.POSITIVE_INFINITY, null])('%p is refused', (value) => {
  test.each([
    ['expectedVersion', () => log.append('m', { stream: 's', expectedVersion: value })],
    ['expectedSeq', () => log.append('m', { expectedSeq: value })],
    ['expectedSeq', () => log.appendMany(['m'], { expectedSeq: value })],
    ['expectedVersion', () => log.appendMany([{ message: 'm', stream: 's', expectedVersion: value }])],
    ['expectedVersion', () => log.writer().appendEach([{ message: 'm', stream: 's', expectedVersion: value }])],
    ['position', () => log.append('m', { stream: 's', expectedVersion: 0, position: value })],
    // It would be stored without an id, and again by every retry.
    ['check', () => log.appendMany([{ message: 'm', check: value }, 'n'])],
  ])('as %s (%#)', async (name, append) => {
    await expect(append()).rejects.toMatchObject({ name: 'TypeError', message: expect.stringContaining(name) });
    expect(fetch).not.toHaveBeenCalled();
  });
});
