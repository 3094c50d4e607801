import { openMaster } from './view-harness';

test.each([
  ['without the lock announces stored records at once', false, ['q1']],
  ['with the lock leaves stored records to the queues', true, []],
])('a leader %s', (_, hasLock, queues) => {
  const { state, leader } = openMaster({ settings: { promotable: true } });
  state.inboxes.record(0, 's1', 'q1', true);
  state.broker.setControl(true);
  if (!hasLock) state.broker.becomeDown();
  const entries = [{ message: 'm', id: null }];
  leader.leadership.append({ type: 'append', request: 1, entries, ts: '', writeConcern: 'all' }, []);
  const out = [];
  leader.step({ type: 'stored', records: state.log.recordStored(0, 0) }, { now: 0, out });
  expect(out).toMatchObject(queues.map((to) => ({ to, message: { type: 'announce', head: state.log.durableSeq } })));
});
