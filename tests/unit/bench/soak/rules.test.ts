import {
  differenceOf,
  growthViolations,
  MIB,
  type NodeState,
  type Probed,
  slotViolations,
  unexplainedDescriptors,
} from '#bench/soak/rules';

const ENTRIES_A_MINUTE = 30_000;
const LEVEL: NodeState = { node: 'a', objectBytes: 20 * MIB, bufferBytes: 5 * MIB, descriptors: 30, slots: [] };

/** Returns an hour in which node `a` stays level, and node `b` is as `stateAt` says. */
function hourOf(stateAt: (minute: number, head: number) => Partial<NodeState>): Probed[] {
  return Array.from({ length: 60 }, (_, minute) => {
    const head = minute * ENTRIES_A_MINUTE;
    return { head, nodes: [LEVEL, { ...LEVEL, node: 'b', ...stateAt(minute, head) }] };
  });
}

describe('the rules of the soak', () => {
  it.each<[string, Parameters<typeof hourOf>[0]]>([
    ['a heap that grows only at the start', (minute) => ({ objectBytes: Math.min(minute, 12) * 2 * MIB })],
    ['a heap that is larger in every other role', (minute) => ({ objectBytes: (20 + 9 * (minute % 2)) * MIB })],
    ['a peak in the last sample', (minute) => ({ descriptors: minute === 59 ? 90 : 30 })],
    [
      'caches that fill late, beside growing indexes',
      (minute, head) => ({ bufferBytes: (minute > 30 ? 32 * MIB : 0) + 5 * head }),
    ],
  ])('accept %s', (_, stateAt) => {
    expect(growthViolations(hourOf(stateAt))).toEqual([]);
  });

  it.each<[string, Parameters<typeof hourOf>[0], string]>([
    ['8 bytes of heap for each entry', (_, head) => ({ objectBytes: 8 * head }), 'b: its heap'],
    ['a buffer of 64 bytes for each entry', (_, head) => ({ bufferBytes: 64 * head }), 'b: its buffers'],
    ['a descriptor every third minute', (minute) => ({ descriptors: Math.floor(minute / 3) }), 'b: its descriptors'],
  ])('find a leak of %s', (_, stateAt, named) => {
    expect(growthViolations(hourOf(stateAt))).toEqual([expect.stringContaining(named)]);
  });

  it('find a lost slot, and one that was given back twice', () => {
    const slots = [
      { of: 'tails', free: 15, max: 16 },
      { of: 'reads', free: 16, max: 16 },
      { of: 'backups', free: 3, max: 2 },
    ];
    expect(slotViolations({ ...LEVEL, slots })).toEqual([
      'a: 15 of its 16 slots for tails are free',
      'a: 3 of its 2 slots for backups are free',
    ]);
  });

  it('let each existing file of the log explain one descriptor', () => {
    expect(unexplainedDescriptors(['/d/1.log', '/d/2.log', '/d/ids/1.run'], '/d')).toBe(0);
    const targets = ['/d/1.log', '/d/1.log', '/d/2.log (deleted)', '/d2/1.log', 'socket:[7]'];
    expect(unexplainedDescriptors(targets, '/d')).toBe(4);
  });

  it.each([
    [[1, 2, 4], null],
    [[1, 4], 'seq 4 in the place of seq 2'],
    [[1, 2, 2, 4], 'seq 2 in the place of seq 4'],
    [[1, 2], 'seq none in the place of seq 4'],
    [[1, 2, 4, 5], 'seq 5 in the place of seq none'],
  ])('compare the seen seqs %j with the appended ones', (seen, difference) => {
    expect(differenceOf(seen, [1, 2, 4])).toBe(difference);
  });
});
