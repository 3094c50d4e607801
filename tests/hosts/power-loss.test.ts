import { QUEUE_TYPES } from '#protocol/topology';
import { expectSurvived, testOnHosts } from './on-hosts';

for (const QUEUE_TYPE of QUEUE_TYPES)
  testOnHosts(`appends resume while the master's host has no power, with ${QUEUE_TYPE} queues`, (hosts) =>
    expectSurvived(hosts, { fault: 'power loss', host: 'host1', master: 'host1', settings: { QUEUE_TYPE } }),
  );
