import type { Act } from '#console/lab/cluster/acts';
import { type Address, AddressError, readAddress, writeAddress } from '#console/lab/play/address';

const ADDRESSES: readonly Address[] = [
  { what: 'scene', id: 'rejoin', step: 2 },
  { what: 'scene', id: 'gap', step: 0, without: 'order' },
  { what: 'play', setup: { seed: 7, nodes: 3, leaders: 'master', without: 'quorum' }, acts: [], atMs: 0 },
  { what: 'run', wish: { seed: 0 }, atMs: 0 },
  { what: 'run', wish: { seed: 4711, schedule: 'figure 8', wild: false, promotable: true }, atMs: 5_200 },
  { what: 'play', setup: { seed: 7, nodes: 5, leaders: 'any' }, acts: [], atMs: 0 },
  {
    what: 'play',
    setup: { seed: 0, nodes: 1, leaders: 'standby' },
    acts: [
      { atMs: 0, act: { do: 'append', message: 'grüße 👋 <b>', w: 1, id: 'a', timeoutMs: null, expectedSeq: 0 } },
      { atMs: 1_200, act: { do: 'faults', node: 'secondary-1', change: { dropRate: 0.5 } } },
    ],
    atMs: 300,
  },
];

test.each(ADDRESSES)('%j is read as it was written', (address) => {
  const text = writeAddress(address);
  expect(text).toMatch(/^\?[\w=&+-]*$/);
  expect(readAddress(text)).toEqual(address);
});

test('the lab alone is a cluster of three nodes', () => {
  expect(readAddress('')).toEqual({
    what: 'play',
    setup: { seed: 1, nodes: 3, leaders: 'master' },
    acts: [],
    atMs: 0,
  });
});

function linkWith(act: unknown): string {
  return writeAddress({
    what: 'play',
    setup: { seed: 1, nodes: 3, leaders: 'master' },
    acts: [{ atMs: 0, act: act as Act }],
    atMs: 0,
  });
}

test.each([
  ['?nodes=1000'],
  ['?nodes=3&else=1'],
  ['?scene=rejoin&step=0'],
  ['?scene=gap&without=gravity'],
  ['?run=1&without=order'],
  ['?run=-1'],
  ['?run=1&schedule=nothing'],
  ['?acts=%%%'],
  ['?acts=bm8ganNvbg'],
  [linkWith({ do: 'format disk', node: 'master' })],
  [linkWith({ do: 'kill', node: '<img>' })],
  [linkWith({ do: 'kill', node: 'master', also: 'this' })],
])('%s is refused in words', (text) => {
  expect(() => readAddress(text)).toThrow(AddressError);
});
