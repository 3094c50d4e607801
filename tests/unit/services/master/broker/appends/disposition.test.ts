import { dispositionOf } from '#master/broker/appends/disposition';
import type { Outcome } from '#master/core/append';

const WAITED = { seq: 7, id: 'a', w: 3, acks: ['master'] } as const;
const REFUSED = { detail: '', retryAfterS: 2, quorum: { required: 2, alive: 1 }, missing: [] } as const;

test.each<[string, Outcome, object]>([
  [
    'w nodes hold it',
    { outcome: 'acknowledged', repeated: false, seq: 7, entry: new Uint8Array(), w: 1, acks: [] },
    { is: 'appended', seq: 7 },
  ],
  [
    'its time has passed: it is in the log',
    { outcome: 'unresolved', problem: 'write-concern-timeout', stored: true, ...WAITED },
    { is: 'appended', seq: 7 },
  ],
  [
    'the leadership ended while it waited',
    { outcome: 'unresolved', problem: 'deposed', stored: 'unknown', ...WAITED },
    { is: 'later' },
  ],
  ['no quorum', { outcome: 'refused', problem: 'no-quorum', ...REFUSED }, { is: 'later' }],
  ['its id is taken', { outcome: 'id-conflict', seq: 1 }, { is: 'rejected' }],
  ['its id is reserved', { outcome: 'id-reserved' }, { is: 'rejected' }],
  ['more nodes than there are', { outcome: 'unsatisfiable', w: 4, nodes: 3 }, { is: 'rejected' }],
  ['the broker could not carry it', { outcome: 'too-large', bytesMax: 1 }, { is: 'rejected' }],
])('%s', (_, outcome, disposition) => {
  expect(dispositionOf(outcome)).toMatchObject(disposition);
});
