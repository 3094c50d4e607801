import { expectSurvived, testOnHosts } from './on-hosts';

testOnHosts("appends resume while the master's host has no power", (hosts) =>
  expectSurvived(hosts, { fault: 'power loss', host: 'host1', master: 'host1' }),
);
