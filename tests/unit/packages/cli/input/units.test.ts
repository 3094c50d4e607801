import { exportedEntryIn } from '#cli/input/exported-entry';
import { PendingUnit } from '#cli/input/pending-unit';
import { unitsIn } from '#cli/input/units';

/** Takes entries as `seq` or `seq:number/count`; returns the seqs of each unit, then the error. */
async function grouped(input, allowPartial) {
  async function* entries() {
    for (const [at, word] of input.split(' ').entries()) {
      const [seq, ...part] = word.split(/[:/]/).map(Number);
      const text = JSON.stringify({ seq, id: String(seq), part: part.length > 0 ? part : null, message: '' });
      yield [exportedEntryIn({ line: at + 1, text }, {})];
    }
  }
  const found = [];
  try {
    for await (const units of unitsIn(entries(), allowPartial))
      for (const unit of units) found.push(unit.map(({ id }) => id).join('+'));
  } catch (error) {
    found.push(error.message);
  }
  return found.join(' ');
}

test.each([
  ['whole units', '1 2:1/2 3:2/2 4:1/2 5:2/2', /^1 2\+3 4\+5$/, '1 2+3 4+5'],
  ['a start inside a unit', '2:2/3 3:3/3 4', /^2\+3 4$/, '2+3 4'],
  ['an end inside a unit', '1 2:1/3 3:2/3', /^1 line 3 is entry 2 of 3 .* the input ends/, '1 2+3'],
  ['a missing first entry', '1 3:2/2', /^1 line 2 .* beginning is missing/, '1 3'],
  ['a missing middle entry', '1:1/3 3:3/3', /^line 1 .* next entry is missing/, '1+3'],
  ['a missing last entry', '1:1/2 3', /^line 1 .* next entry is missing/, '1 3'],
  ['halves of two units', '1:1/2 4:2/2', /^line 1 .* next entry is missing/, '1 4'],
])('an import with %s', async (_, input, strict, partial) => {
  expect(await grouped(input, false)).toMatch(strict);
  expect(await grouped(input, true)).toBe(partial);
});

test('a unit keeps only the version conditions that earlier ones do not imply', () => {
  const unit = new PendingUnit();
  const conditions = (words) => {
    for (const [stream, version] of words.split(' '))
      unit.add({ line: 1, message: '', stream, expectedVersion: Number(version) });
    return unit
      .take()[0]
      .map(({ expectedVersion }) => expectedVersion ?? '-')
      .join('');
  };
  expect(conditions('a3 b0 a4 b1 a5 a7')).toBe('30---7');
  expect(conditions('a8 a9')).toBe('8-');
});

test.each([
  [100_000, undefined, '100000 entries'],
  [64, 1_024, '1 KiB'],
])('a unit is full after %i entries', (count, bytesMax, limit) => {
  const unit = new PendingUnit(bytesMax);
  for (let at = 0; at < count; at += 1) unit.add({ line: 5 + at, message: 'x' });
  expect(() => unit.add({ line: 5 + count, message: 'x' })).toThrow(`line 5 begins an atomic append of over ${limit}`);
});

test('a unit is measured with its escapes', () => {
  const unit = new PendingUnit(1_024);
  unit.add({ line: 1, message: 'x'.repeat(100) });
  unit.add({ line: 2, message: '\0'.repeat(149) });
  expect(() => unit.add({ line: 3, message: '' })).toThrow('line 1 begins an atomic append of over 1 KiB');
});
