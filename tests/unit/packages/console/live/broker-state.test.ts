import { clusterView } from '#console/live/cluster-view';
import { outdated } from '#console/page/state/node-states';
import { ALARM } from '#master/core/refusals';
import { brokerTrouble } from '#node/state/broker-trouble';
import { knownState, masterReport, RECEIVED_MS, secondaryReport } from './reports';

const trouble = brokerTrouble('ECONNREFUSED');
const master = (said) => ({ master: { report: masterReport(said), receivedMs: RECEIVED_MS } });
const cutOff = (id: string) => ({
  [id]: { report: secondaryReport(id, { status: 'disconnected' }), receivedMs: RECEIVED_MS },
});
const ALL_CUT_OFF = { ...master({ trouble }), ...cutOff('secondary-1'), ...cutOff('secondary-2') };

test.each([
  ['all is well', {}, undefined, []],
  ['one node is cut off', master({ trouble }), undefined, ['master']],
  ['all nodes are cut off', ALL_CUT_OFF, 'unreachable', ['master', 'secondary-1', 'secondary-2']],
  ['the readable nodes are cut off', { ...ALL_CUT_OFF, master: null }, 'unreachable', ['secondary-1', 'secondary-2']],
  ['an alarm is on', master({ closed: { reason: 'overloaded', detail: ALARM, missing: [] } }), 'blocked', []],
])('the broker and the connections are marked when %s', (_, said, fault, disconnected) => {
  const { brokerFault, nodes } = clusterView(knownState(said), RECEIVED_MS);
  expect(brokerFault).toBe(fault);
  expect(nodes.filter(({ isDisconnected }) => isDisconnected).map(({ id }) => id)).toEqual(disconnected);
});

test('a page without a connection does not blame the broker', () => {
  const { brokerFault, nodes } = outdated(clusterView(knownState(ALL_CUT_OFF), RECEIVED_MS));
  expect([brokerFault, nodes.some(({ isDisconnected }) => isDisconnected)]).toEqual([undefined, false]);
});
