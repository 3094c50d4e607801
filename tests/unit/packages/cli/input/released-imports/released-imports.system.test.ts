/** A file gets the texts and ids that 0.9.0 gave it. Otherwise a repeated import would store it twice. */
import { Readable } from 'node:stream';
import { runRlog } from '#tests/support/run-rlog';
import RECORDED from './0.9.0.json';
import { SAMPLES, type Sample, sentBy } from './samples';

function imported({ bytes, options }: Sample, more: readonly string[], chunkSize: number) {
  const chunks = Array.from({ length: Math.ceil(bytes.length / chunkSize) }, (_, at) =>
    bytes.subarray(at * chunkSize, (at + 1) * chunkSize),
  );
  return sentBy((url) => runRlog(['import', '--url', url, ...options, ...more], { input: Readable.from(chunks) }));
}

test('every sample is recorded', () => {
  expect(SAMPLES.map(({ name }) => name)).toEqual(Object.keys(RECORDED));
});

describe.each([1, 65_536])('in chunks of %i bytes,', (size) => {
  test.each(SAMPLES)('$name gives the recorded entries', async (sample) => {
    const [{ code }, entries] = await imported(sample, sample.deciding === undefined ? [] : [sample.deciding], size);
    expect([code, entries]).toEqual([0, RECORDED[sample.name]]);
  });

  const ambiguous = SAMPLES.filter(({ deciding }) => deciding !== undefined);
  test.each(ambiguous)('$name is refused without $deciding, and gives no other entry', async (sample) => {
    const [{ code, complaints }, entries] = await imported(sample, [], size);
    expect([code, complaints]).toEqual([1, expect.stringContaining(sample.deciding)]);
    expect(entries).toEqual(RECORDED[sample.name].slice(0, entries.length));
  });
});
