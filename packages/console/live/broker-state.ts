/** Works out from the nodes' reports whether they reach RabbitMQ. The page cannot ask the broker itself. */
import { ALARM } from '#master/core/refusals';
import { isBrokerTrouble } from '#node/state/broker-trouble';
import type { NodeReport } from '#node/state/report';
import type { ClusterView } from '../model/view';

export function isDisconnected({ status, trouble }: NodeReport): boolean {
  return status === 'disconnected' || isBrokerTrouble(trouble);
}

/** @param reports the reports of all nodes that the page can read */
export function brokerFaultOf(reports: readonly NodeReport[]): ClusterView['brokerFault'] {
  if (reports.length > 0 && reports.every(isDisconnected)) return 'unreachable';
  const isBlocked = reports.some((report) => report.role === 'master' && report.closed?.detail.includes(ALARM));
  return isBlocked ? 'blocked' : undefined;
}
