/** What `rlog verify` says of logs that no sound node would show. */
import { compareLogs } from '#cli/cluster/compare';

async function* entriesOf(seqs: readonly number[], idOf: (seq: number) => string) {
  for (const seq of seqs) yield { seq, epoch: 1, id: idOf(seq), ts: '', message: '' };
}

const compare = (logs: readonly (readonly number[])[], idOf: (seq: number) => string = String) =>
  compareLogs(logs.map((seqs, at) => ({ name: `n${at}`, trouble: '', entries: entriesOf(seqs, idOf) })));

describe('a comparison finds', () => {
  it.each([
    ['a gap', [1, 2, 4], 'entry 4 follows entry 2'],
    ['an entry twice', [1, 2, 2, 3], 'entry 2 follows entry 2'],
    ['entries out of order', [1, 3, 2], 'entry 3 follows entry 1'],
  ])('%s', async (_, seqs, fault) => {
    const [sound, wrong] = await compare([[1, 2, 3, 4], seqs]);
    expect([sound?.fault, sound?.last, wrong?.fault]).toEqual([null, 4, fault]);
  });

  it.each([{ part: [1, 2] }, { stream: 'b' }, { version: 2 }, { type: 't' }, { headers: { k: 'w' } }, { position: 0 }])(
    'an entry that differs only in %j',
    async (difference) => {
      async function* log(fields) {
        yield {
          seq: 1,
          epoch: 1,
          id: 'a',
          ts: '',
          stream: 'a',
          version: 1,
          headers: { k: 'v' },
          message: '',
          ...fields,
        };
      }
      const logs = await compareLogs(
        [{}, difference].map((fields, at) => ({ name: `n${at}`, trouble: '', entries: log(fields) })),
      );
      expect(logs.map(({ fault }) => fault)).toEqual([null, 'entry 1 differs from the one on n0']);
    },
  );

  it('an id that has two entries', async () => {
    const [log] = await compare([[1, 2, 3]], (seq) => (seq === 3 ? '1' : String(seq)));
    expect(log?.fault).toBe('entries 1 and 3 have the same id');
  });

  it('nothing in logs that begin and end at different entries', async () => {
    const logs = await compare([[1, 2, 3], [2, 3, 4, 5], []]);
    expect(logs.map(({ count, last, fault }) => [count, last, fault])).toEqual([
      [3, 3, null],
      [4, 5, null],
      [0, 0, null],
    ]);
  });
});

describe('a blank entry', () => {
  const original = { seq: 1, epoch: 1, id: 'a', ts: '', type: 't', headers: { k: 'v' }, message: 'secret' };
  const blank = { ...original, headers: { 'rlog-erased': 'true' }, message: '' };
  const other = { ...original, message: 'another' };

  it.each([
    ['passes beside its original on an unfinished node', [blank, original, blank], ['n1'], []],
    ['passes after its original on an unfinished node', [original, blank, original], ['n0'], []],
    ['differs from its original on a finished node', [blank, original], ['n0'], ['n1']],
    ['differs from its original without an erasure', [original, blank], [], ['n1']],
    ['differs from an entry of another type', [blank, { ...original, type: 'u' }], ['n1'], ['n1']],
    ['does not excuse two different originals', [blank, original, other], ['n1', 'n2'], ['n2']],
    ['is not confused with a mask', [original, { ...blank, message: 'mask' }], ['n0', 'n1'], ['n1']],
  ])('%s', async (_, entries, unfinished, faulty) => {
    async function* logOf(entry) {
      yield JSON.parse(JSON.stringify(entry));
    }
    const sources = entries.map((entry, at) => ({ name: `n${at}`, trouble: '', entries: logOf(entry) }));
    const compared = await compareLogs(sources, undefined, async (node) => unfinished.includes(node));
    expect(compared.filter(({ fault }) => fault !== null).map(({ name }) => name)).toEqual(faulty);
  });
});
